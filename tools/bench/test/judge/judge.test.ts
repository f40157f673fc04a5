import * as planner from "@coterie/rebalancer"
import { assert, describe, it } from "vitest"

import { judge } from "../../src/judge/judge.ts"

/** The planner, with each snapshot or plan changed. */
const spoiled = ({ input = (snapshot) => snapshot, output = (plan) => plan }) => ({
  ...planner,
  planShards: (snapshot, settings) => output(planner.planShards(input(snapshot), settings))
})

const inOneWave = (plan) => ({ ...plan, moves: plan.moves.map((move) => Object.assign({}, move, { wave: 0 })) })

describe("the planner", () => {
  // 1.6 misses all but the first three.
  it.each([1, 2, 3, 21, 43, 50, 53, 63, 81, 94, 107, 138, 139, 220, 283, 20100, 20138, 20149, 20197, 20268])(
    "keeps the manual's word, and is not beaten by the solver, with seed %i",
    (seed) => {
      const { findings, judged, miss } = judge(planner, seed)
      assert.deepStrictEqual({ findings, miss }, { findings: [], miss: undefined })
      assert.notStrictEqual(judged, "nothing")
    }
  )

  it.each([30977, 41101, 900173, 900562, 900631])(
    "repairs around a tenant that cannot gather, with seed %i",
    (seed) => {
      assert.isEmpty(judge(planner, seed).findings)
    }
  )

  it.each([284, 928])("gives the true cause when a pinned shard moves elsewhere, with seed %i", (seed) => {
    assert.isEmpty(judge(planner, seed).findings)
  })

  it("says that a hot node's shards stay because they are waiting for a repair", () => {
    let last
    const { findings } = judge(spoiled({ output: (plan) => (last = plan) }), 7238)
    assert.isEmpty(findings)
    assert.match(last.hot.map(planner.sayHotNode).join(), /waiting for a repair/)
  })

  it.each([614, 1128, 1769, 4507, 4591])(
    "lets a tenant enter a node only after it has left one, with seed %i",
    (seed) => {
      assert.isEmpty(judge(planner, seed).findings)
    }
  )
})

describe("the judge", () => {
  it("reports a planner that does not balance", () => {
    const { findings, miss } = judge(spoiled({ input: (snapshot) => ({ ...snapshot, without: ["balancing"] }) }), 220)
    assert.isDefined(miss)
    assert.match(findings.join(), /one step would cool it/)
  })

  it("reports a planner that does not see pins", () => {
    const { findings, miss } = judge(spoiled({ input: (snapshot) => ({ ...snapshot, pins: [] }) }), 50)
    assert.strictEqual(miss, "stays broken: pin")
    assert.include(findings, "rest is balanced")
  })

  it("reports moves that run together although one needs the other's room", () => {
    assert.include(
      judge(spoiled({ output: inOneWave }), 81).findings,
      "a wave takes a node over its limit while it runs"
    )
  })
})
