import { assert, describe, it } from "@effect/vitest"

import { makeSnapshot, planShards } from "../../../src/index.ts"

const old = "abcdef".split("")

/** Twelve shards have a follower on x, or lack it. Six other nodes are equally full, and the node "new" is empty. */
const cluster = (x, more = {}) =>
  makeSnapshot({
    dimensions: ["bytes"],
    nodes: [...old.map((id) => ({ id })), { id: "new" }, { id: "x", condition: x === "missing" ? "dead" : x }],
    shards: Array.from({ length: 84 }, (_, shard) => {
      const second = shard >= 12 ? [old[(shard + 1) % 6]] : x === "missing" ? [] : ["x"]
      return { replicas: [old[shard % 6], ...second], wanted: 2, load: [1] }
    }),
    ...more
  })

const repairs = (snapshot, settings) =>
  planShards(snapshot, { maxMoves: 1000, ...settings }).moves.filter(({ cause }) => cause !== "balance")
const targetsOf = (moves) => [...new Set(moves.map(({ to }) => to))]

describe("repairs beside an empty node", () => {
  it.each(["dead", "removed", "missing"])("use all nodes at once with movesPerNode (%s)", (x) => {
    const moves = repairs(cluster(x), { movesPerNode: 1 })
    assert.lengthOf(moves, 12)
    assert.lengthOf(
      moves.filter(({ wave }) => wave === 0),
      7
    )
  })

  it("avoid a node that is taking in a copy already", () => {
    const pending = [{ shard: 0, from: "x", to: "new" }]
    const first = repairs(cluster("dead", { pending }), { movesPerNode: 1 }).filter(({ wave }) => wave === 0)
    assert.sameMembers(targetsOf(first), old)
  })

  it.each([
    ["without a limit", "dead", {}],
    ["if no more than that may run in all", "dead", { movesPerNode: 6, maxMoves: 6 }],
    ["if they wait for their draining source anyway", "draining", { movesPerNode: 1 }]
  ])("all go to that node %s", (_, x, settings) =>
    assert.deepStrictEqual(targetsOf(repairs(cluster(x), settings)), ["new"])
  )
})
