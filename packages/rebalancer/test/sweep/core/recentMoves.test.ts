import { assert, describe, it } from "@effect/vitest"

import { noteMoves, type RecentMoves } from "../../../src/sweep/core/recentMoves.ts"

const minutes = (count: number): number => count * 60_000

describe("recent moves", () => {
  it("count a shard that moves again within the hour, from its last move on", () => {
    const recent: RecentMoves = new Map()
    assert.strictEqual(noteMoves(recent, [1, 2, 3], minutes(0)), 0)
    assert.strictEqual(noteMoves(recent, [1, 4], minutes(30)), 1)
    assert.strictEqual(noteMoves(recent, [1, 2, 4], minutes(70)), 2)
  })

  it("are forgotten after the hour", () => {
    const recent: RecentMoves = new Map()
    noteMoves(recent, [1, 2, 3], minutes(0))
    noteMoves(recent, [4], minutes(60))
    assert.deepStrictEqual([...recent.keys()], [4])
  })
})
