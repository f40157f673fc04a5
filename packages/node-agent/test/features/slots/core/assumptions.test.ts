import { makeSnapshot, planShards } from "@coterie/rebalancer"
import { assert, describe, it } from "vitest"

import { type Assumptions, stillWanted, withOrders } from "../../../../src/features/slots/core/assumptions.ts"
import { explainFullPrimaries } from "../../../../src/features/slots/core/fullPrimaries.ts"
import { findUnmetOrder } from "../../../../src/features/slots/core/unmetOrders.ts"

const calm: Assumptions = { shards: new Set("abc"), draining: new Set(), pins: new Map(), isPaused: false }
const draining = (shards: string): Assumptions => ({ ...calm, draining: new Set(shards) })
const pinnedTo = (shard: string): Assumptions => ({ ...calm, pins: new Map([[7, shard]]) })
const paused = (assumed: Assumptions): Assumptions => ({ ...assumed, isPaused: true })

describe("the move of slot 7 from a to b", () => {
  it.each<[string, Assumptions, Assumptions, boolean]>([
    ["for balance is wanted while nothing changes", calm, calm, true],
    ["for balance ends with a pause", calm, paused(calm), false],
    ["that an operator applies in a pause is wanted", paused(calm), paused(calm), true],
    ["for balance ends with a drain elsewhere", calm, draining("c"), false],
    ["for balance ends when a primary joins", calm, { ...calm, shards: new Set("abcd") }, false],
    ["for balance ends when the slot is pinned elsewhere", calm, pinnedTo("a"), false],
    ["for a drain goes on in a pause", draining("a"), paused(draining("a")), true],
    ["for a drain goes on when a third node drains", draining("a"), draining("ac"), true],
    ["for a drain ends with the undrain", draining("a"), calm, false],
    ["for a drain ends when the target drains", draining("a"), draining("ab"), false],
    [
      "for a drain ends when the slot is pinned elsewhere",
      draining("a"),
      { ...pinnedTo("c"), draining: new Set("a") },
      false
    ],
    ["for a pin goes on in a pause", pinnedTo("b"), paused(pinnedTo("b")), true],
    ["for a pin ends with the unpin", pinnedTo("b"), calm, false]
  ])("%s", (_, planned, now, isWanted) => {
    assert.strictEqual(stillWanted(planned, now)({ shard: 7, group: 7, source: "a", target: "b" }), isWanted)
  })
})

describe("a cluster in which only a has room", () => {
  const snapshot = makeSnapshot({
    dimensions: ["memory"],
    prefersRuns: true,
    nodes: [
      { id: "a", limit: [100] },
      { id: "b", limit: [30] },
      { id: "c", limit: [30] }
    ],
    shards: ["a", "a", "a", "b", "b", "b", "c", "a", "c", "c"].map((owner) => ({
      replicas: [owner],
      load: [10]
    }))
  })
  const unmetBy = (assumed: Assumptions) => {
    const ordered = withOrders(snapshot, assumed)
    return findUnmetOrder(ordered, planShards(ordered))
  }

  it("cannot meet a drain of a, or a pin to b", () => {
    assert.deepStrictEqual(unmetBy(draining("a")), { _tag: "drain", shards: new Set("a") })
    assert.deepStrictEqual(unmetBy(pinnedTo("b")), { _tag: "pin", slot: 7, from: "a", to: "b" })
  })

  it("meets a drain of b, and a pin to a", () => {
    assert.isUndefined(unmetBy(draining("b")))
    assert.isUndefined(unmetBy(pinnedTo("a")))
  })

  it("says which primaries take no slots", () => {
    assert.include(explainFullPrimaries(snapshot, planShards(snapshot), "add one")[0], "no slot may move to b or c")
  })
})
