import { assert, it } from "@effect/vitest"

import { correctSpec } from "../../../../../src/features/replicas/operations/core/correctSpec.ts"

it.each([
  ["the stored registry lacks", {}, { port: 2379 }, 2379],
  ["was changed after the registry's copy", { port: 2379 }, { port: 2479, revision: 1 }, 2479],
  ["was changed while the node was down", { port: 2479, revision: 1 }, { port: 2379 }, 2479]
])("a group keeps a port that %s", (_, spec, record, port) => {
  const status = { replicas: [{ spec: { id: "a" }, record: { wanted: 3, ...record } }] }
  assert.strictEqual(correctSpec({ id: "a", replicas: 3, ...spec }, { cluster: {}, status }).port, port)
})
