import { assert, describe, it } from "@effect/vitest"

import { findUnmetOrder } from "../../../../src/features/slots/core/unmetOrders.ts"

const nodes = [
  { id: "a", condition: "draining" },
  { id: "b", condition: "active" }
]
const snapshot = { nodes, shards: { replicas: Int32Array.of(0, 1) } }

describe("a drain for which the plan has no move", () => {
  it("is unmet only when its slots are not on their way", () => {
    assert.strictEqual(findUnmetOrder(snapshot, { moves: [] })?._tag, "drain")
    const pending = [{ shard: 0, from: "a", to: "b" }]
    assert.isUndefined(findUnmetOrder({ ...snapshot, pending }, { moves: [] }))
  })
})
