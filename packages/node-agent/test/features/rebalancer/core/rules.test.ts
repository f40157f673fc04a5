import { applyRules } from "@coterie/election/rules"
import { makeSnapshot, planShards } from "@coterie/rebalancer"
import { assert, describe, it } from "vitest"

import { shardRules } from "../../../../src/features/rebalancer/core/rules.ts"

const summariesOf = (facts) =>
  applyRules(shardRules, { failedMoves: [], runningMoves: [], ...facts }).map(({ summary }) => summary)

const planned = (shards) => {
  const snapshot = makeSnapshot({ dimensions: ["cpu"], nodes: [{ id: "a" }, { id: "b" }], shards })
  return { last: { snapshot, plan: planShards(snapshot) } }
}

describe("the findings about a user's shards", () => {
  it("name a move that does not end", () => {
    const runningMoves = [299_000, 300_000].map((ageMillis, shard) => ({
      move: { shard, source: "a", target: "b" },
      ageMillis
    }))
    assert.deepStrictEqual(summariesOf({ runningMoves }), ["still moving after 5 minutes: shard 1 from a to b"])
  })

  it("name a node whose load is unknown", () => {
    assert.match(summariesOf(planned([{ replicas: ["a"], load: [] }]))[0], /^no shard moves to or from a:/)
  })

  it("name the replicas that no move can add or drop", () => {
    const shards = [
      { name: "t1", replicas: ["a"], wanted: 2, load: [1] },
      { name: "t2", replicas: ["a", "b"], wanted: 1, load: [1] }
    ]
    assert.match(summariesOf(planned(shards))[0], /cannot add shard t1 on b.* drop shard t2 on a/)
  })

  it("leave out an election that has held back only one sweep", () => {
    assert.isEmpty(summariesOf({ hold: { reason: { _tag: "electing", group: "t1", detail: "" }, sweeps: 1 } }))
  })
})
