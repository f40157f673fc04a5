import { expect, it } from "vitest"

import { lifecycleFaults } from "../src/lifecycleRules.ts"
import { read, repositoryFiles } from "../src/Sources.ts"

const root = "packages/node-agent/src/"

const faultsOf = (code, file = "features/replicas/node/one.ts") => lifecycleFaults(new Map([[root + file, code]]))

it("the agent deletes data in one place, and reads the lifecycle's flags in one place", () => {
  const sources = repositoryFiles().filter((path) => path.startsWith(root))
  expect(lifecycleFaults(new Map(sources.map((path) => [path, read(path)])))).toEqual([])
})

it.each([
  "node.host.destroy(replica, how)",
  "const { destroy } = host",
  'host["destroy"](replica)',
  "host.purge(group)",
  "const { purge } = node.host",
  'setAside(keys, directory, "empty")',
  'glob("data/**"); host.destroy(replica) /** Done. */',
  "deleteReplica({ replica } as DeletionProof)",
  "record.isDoubtful === true",
  "const { voided } = spec",
  "spec.isRecovering"
])("finds %s", (code) => expect(faultsOf(code)).toHaveLength(1))

it.each([
  "hosting/replicaFailure.ts",
  "features/replicas/node/deletions.ts",
  "features/replicas/node/checkedHost.ts",
  "features/processHost/layer.ts",
  "features/processHost/hostedReplicas.ts",
  "features/processHost/removedReplicas.ts"
])("finds a new caller in %s", (file) =>
  expect(faultsOf(`${read(root + file)}host.destroy(replica)`, file)).toHaveLength(1)
)

it.each(["stream.destroy()", "/** The host may destroy it. */", "// It was voided.", 'end === "voided"'])(
  "allows %s",
  (code) => expect(faultsOf(code)).toEqual([])
)
