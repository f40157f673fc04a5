import { expect, it } from "vitest"

import { lifecycleFaults } from "../src/lifecycleRules.ts"
import { read, repositoryFiles } from "../src/Sources.ts"

const faultsOf = (code) => lifecycleFaults(new Map([["packages/node-agent/src/features/replicas/node/one.ts", code]]))

it("the agent deletes data in one place, and reads the lifecycle's flags in one place", () => {
  const sources = repositoryFiles().filter((path) => path.startsWith("packages/node-agent/src/"))
  expect(lifecycleFaults(new Map(sources.map((path) => [path, read(path)])))).toEqual([])
})

it.each([
  "node.host.destroy(replica, how)",
  "const { destroy } = host",
  'host["destroy"](replica)',
  "host.purge(group)",
  "deleteReplica({ replica } as DeletionProof)",
  "record.isDoubtful === true",
  "const { voided } = spec",
  "spec.isRecovering"
])("finds %s", (code) => expect(faultsOf(code)).toHaveLength(1))

it.each(["stream.destroy()", "/** The host may destroy it. */", "// It was voided.", 'end === "voided"'])(
  "allows %s",
  (code) => expect(faultsOf(code)).toEqual([])
)
