import { assert, describe, it } from "@effect/vitest"

import { leaderReading, type LogEnds } from "../../../../src/features/locality/spread/leaderReading.ts"
import { blind, observation, situation } from "../../groups/core/observations.ts"

const undecided = { drained: new Set<string>(), kept: new Map<string, string>() }
const unread: LogEnds = new Map()

/** A store whose leader has written so much by then. */
const poll = (seenAtMillis: number, applied: number) =>
  situation([{ ...observation("n1", "n1", { applied }), seenAtMillis }, observation("n2", "n2", { applied: 1 })])

describe("what the planner of leaders reads", () => {
  it("is each group with its voters, and what a write costs by node where that is bounded", () => {
    const costs = { n1: 20, n2: 24, n3: 1e9 }
    const seen = situation([observation("n1", "n1", { costs }), observation("n2"), observation("n3")])
    const { reading } = leaderReading(seen, { before: unread, ...undecided })
    assert.deepStrictEqual(reading.groups, [
      {
        id: "default",
        leader: "n1",
        voters: ["n1", "n2", "n3"],
        writes: 0,
        writeMillis: { n1: 20, n2: 24 }
      }
    ])
  })

  it("counts what the leader has written since the last poll", () => {
    const { ends } = leaderReading(poll(1000, 500), { before: unread, ...undecided })
    const { reading } = leaderReading(poll(31_000, 800), { before: ends, ...undecided })
    assert.strictEqual(reading.groups[0]?.writes, 10)
  })

  it("leaves a group where operators keep it", () => {
    const seen = situation([observation("n1", "n1", { costs: { n1: 20, n2: 20, n3: 99 } })])
    const kept = new Map([["default", "n3"]])
    const { reading } = leaderReading(seen, { before: unread, ...undecided, kept })
    assert.deepStrictEqual(reading.groups[0]?.writeMillis, { n3: 0 })
  })

  it("gives leaders only to nodes that answer, have an agent and are not drained", () => {
    const seen = situation([observation("n1"), blind("n2"), observation("n3")])
    const conditions = (drained: ReadonlyArray<string>) =>
      leaderReading(seen, { before: unread, ...undecided, drained: new Set(drained) }).reading.nodes.map(
        ({ condition, id }) => `${id} ${condition}`
      )
    assert.deepStrictEqual(conditions([]), ["n1 active", "n2 suspect", "n3 active"])
    assert.deepStrictEqual(conditions(["n2", "n3"]), ["n1 active", "n2 draining", "n3 draining"])
  })
})
