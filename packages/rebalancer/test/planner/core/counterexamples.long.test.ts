/** Clusters on which simple planners go wrong: each states what is achievable, and that is what the planner must reach. */
import { assert, describe, it } from "@effect/vitest"

import { makeSnapshot } from "../../../src/planner/core/model/snapshot.ts"
import { makeSteadyPlanner } from "../../../src/planner/core/steadyPlanner.ts"
import { afterPlan, clusterOf, loadsOf, planUnlimited, settle, times } from "../../support/plans.ts"
import { seededNoise, seededRandom } from "../../support/seededNoise.ts"

const movesOf = (plans: ReadonlyArray<{ readonly moves: ReadonlyArray<unknown> }>): number =>
  plans.reduce((sum, { moves }) => sum + moves.length, 0)

const tebibyte = 2 ** 40
/** Two nodes that both have a copy of every shard; only leading costs queries. */
const leadersOnly = (
  led: ReadonlyArray<{ readonly leader: string; readonly bytes: number; readonly queries: number }>
) => {
  const snapshot = makeSnapshot({
    dimensions: ["bytes", "queries"],
    nodes: [{ id: "a" }, { id: "b" }],
    shards: led.map(({ bytes, leader, queries }) => ({
      replicas: leader === "a" ? ["a", "b"] : ["b", "a"],
      load: [bytes, queries]
    }))
  })
  const followerLoad = snapshot.shards.load.map((load, index) => (index % 2 === 0 ? load : 0))
  return { ...snapshot, shards: { ...snapshot.shards, followerLoad } }
}

describe("the planner", () => {
  it("settles two hot nodes and an empty one in six moves instead of passing load in circles", () => {
    const { plans, snapshot } = settle(clusterOf({ a: times(10, 100), b: [], c: times(9, 100) }))
    assert.strictEqual(Math.max(...loadsOf(snapshot)), 700)
    assert.strictEqual(movesOf(plans), 6)
  })

  it("leaves a giant where it is, takes its company away at most, and says to split it", () => {
    const { plans, snapshot } = settle(clusterOf({ a: [900, ...times(9, 10)], b: [100], c: [100] }))
    assert.isAtMost(Math.max(...loadsOf(snapshot)), 990)
    assert.isAtMost(movesOf(plans), 9)
    assert.isTrue(plans.every(({ moves }) => moves.every(({ shard }) => shard !== 0)))
    const [stays] = plans.at(-1)?.hot ?? []
    assert.deepInclude(stays?.reason, { _tag: "oneShard", shard: 0 })
    assert.deepInclude(plans.at(-1)?.rest, { _tag: "nothingToMove" })
  })

  it("gives a node that joins a hundred others one shard from each of nine", () => {
    const hundred = Array.from({ length: 100 }, (_, index) => [`n${index}`, times(10, 10)] as const)
    const { plans, snapshot } = settle(clusterOf({ ...Object.fromEntries(hundred), new: [] }))
    assert.strictEqual(movesOf(plans), 9)
    assert.deepStrictEqual([Math.min(...loadsOf(snapshot)), Math.max(...loadsOf(snapshot))], [90, 100])
    assert.strictEqual(new Set(plans[0]?.moves.map(({ from }) => from)).size, 9)
  })

  it("moves half the queries between nodes of equal size, by leads alone", () => {
    const snapshot = leadersOnly(
      Array.from({ length: 20 }, () => ({ leader: "a", bytes: tebibyte / 20, queries: 10_000 }))
    )
    const plan = planUnlimited(snapshot)
    assert.isTrue(plan.moves.every(({ kind }) => kind === "leader"))
    assert.deepStrictEqual(loadsOf(afterPlan(snapshot, plan), 1), [100_000, 100_000])
  })

  it("moves queries from the busy node to the large one, not the other way round", () => {
    const snapshot = leadersOnly([
      ...Array.from({ length: 10 }, () => ({ leader: "a", bytes: 1.3 * tebibyte, queries: 5 })),
      ...Array.from({ length: 10 }, () => ({ leader: "b", bytes: tebibyte, queries: 5000 }))
    ])
    const plan = planUnlimited(snapshot)
    assert.isTrue(plan.moves.every(({ from, kind }) => from === "b" && kind === "leader"))
    assert.deepStrictEqual(loadsOf(afterPlan(snapshot, plan), 1), [25_050, 25_000])
  })

  it("hands no lead over for bytes, which stay with the copies", () => {
    const plan = planUnlimited(
      leadersOnly([
        ...Array.from({ length: 10 }, () => ({ leader: "a", bytes: 3 * tebibyte, queries: 400 })),
        ...Array.from({ length: 10 }, () => ({ leader: "b", bytes: tebibyte, queries: 400 }))
      ])
    )
    assert.deepStrictEqual(plan.moves, [])
  })

  it("brings a skewed load down to its largest shard, and knows that this is the optimum", () => {
    const shards = Array.from({ length: 256 }, (_, rank) => 1000 / (rank + 1) ** 0.9)
    const nodes = Array.from({ length: 10 }, (_, n) => [`n${n}`, shards.filter((_, rank) => rank % 10 === n)] as const)
    const { plans, snapshot } = settle(clusterOf(Object.fromEntries(nodes)))
    assert.strictEqual(Math.max(...loadsOf(snapshot)), 1000)
    assert.isAtMost(movesOf(plans), 34)
    const [balance] = plans.at(-1)?.balance ?? []
    assert.closeTo(balance?.after ?? 0, balance?.bound ?? 1, 1e-9)
    assert.closeTo(balance?.bound ?? 0, 1.252, 0.001)
  })

  it("freezes a node whose load is not a number, and balances the others", () => {
    const snapshot = clusterOf({ a: times(10, 100), b: [Number.NaN, 50], c: [], d: [] })
    const { moves } = planUnlimited(snapshot)
    assert.isAbove(moves.length, 0)
    assert.isTrue(moves.every(({ from, to }) => from === "a" && to !== "b"))
  })

  it("relieves a node that is nearly saturated; its own heat holds nothing back", () => {
    const { snapshot } = settle(clusterOf({ hot: times(19, 5), b: times(2, 5), c: times(2, 5), d: times(2, 5) }))
    assert.isAtMost(Math.max(...loadsOf(snapshot)), 35)
  })

  it("counts moves under way, so that a second plan does not overshoot", () => {
    const snapshot = clusterOf({ a: times(10, 100), b: [] })
    const first = planUnlimited(snapshot)
    assert.strictEqual(first.moves.length, 5)
    const pending = first.moves.map(({ from, shard, to }) => ({ shard, from, to }))
    assert.deepStrictEqual(planUnlimited({ ...snapshot, pending }).moves, [])
  })

  it("empties a hot node that is draining, before anything else", () => {
    const snapshot = clusterOf({ a: times(10, 100), b: times(3, 100), c: [] }, { a: { condition: "draining" } })
    const plan = planUnlimited(snapshot)
    assert.deepStrictEqual(loadsOf(afterPlan(snapshot, plan)), [0, 700, 600])
    assert.isTrue(plan.moves.slice(0, 10).every(({ cause }) => cause === "draining"))
  })

  it("gives a node with sixteen times the cores sixteen times the load", () => {
    const snapshot = clusterOf(
      { hot: times(170, 10), small: [], large: [] },
      { hot: { capacity: [2] }, small: { capacity: [2] }, large: { capacity: [32] } }
    )
    const [hot = 0, small = 0, large = 0] = loadsOf(afterPlan(snapshot, planUnlimited(snapshot)))
    assert.isAtMost(Math.max(hot, small), 100)
    assert.isAtLeast(large, 1500)
  })

  it("moves a copy instead of adding one, and never next to another copy or into its rack", () => {
    const racks = { a: "r1", b: "r1", c: "r2", d: "r2", e: "r3", f: "r3" }
    const snapshot = makeSnapshot({
      dimensions: ["ops"],
      nodes: Object.entries(racks).map(([id, rack]) => ({ id, domains: [rack] })),
      shards: Array.from({ length: 60 }, () => ({ replicas: ["a", "c", "e"], load: [10] }))
    })
    const after = afterPlan(snapshot, planUnlimited(snapshot))
    assert.isAtMost(Math.max(...loadsOf(after)), 310)
    for (let shard = 0; shard < 60; shard++) {
      const copies = [...after.shards.replicas.subarray(shard * 3, shard * 3 + 3)]
      assert.strictEqual(new Set(copies.map((node) => Object.values(racks)[node])).size, 3, `shard ${shard}`)
    }
  })

  it.each([2, 3])("finds the shards that matter among thousands that do not (seed %i)", (seed) => {
    const random = seededRandom(seed)
    const trifles = times(8000, 0.01).map((load, id) => ({ replicas: [`n${id % 4}`], load: [load, load] }))
    const heavy = times(200, 10).map((most) => ({
      replicas: ["n0"],
      load: [most * random() ** 3, most * random() ** 3]
    }))
    const snapshot = makeSnapshot({
      dimensions: ["cpu", "bytes"],
      nodes: times(4, 0).map((_, index) => ({ id: `n${index}` })),
      shards: [...trifles, ...heavy]
    })
    for (const { after } of planUnlimited(snapshot, { settle: 0.01 }).balance) assert.isAtMost(after, 1.01)
  })

  it("sees a small imbalance while the load of the whole cluster goes up and down", () => {
    const plan = makeSteadyPlanner({ start: 0.03, settle: 0.01 })
    const rounds = Array.from({ length: 20 }, (_, round) => {
      const level = [10, 15, 7, 12][round % 4] ?? 0
      return plan(clusterOf({ a: times(100, 1.1 * level), b: times(100, level), c: times(100, level) })).moves.length
    })
    assert.isAbove(Math.max(...rounds), 0, rounds.join())
  })

  it.each([
    { nodes: 5, sigma: 0.05 },
    { nodes: 10, sigma: 0.1 },
    { nodes: 20, sigma: 0.1 }
  ])("moves nothing in 1000 rounds of $nodes balanced nodes whose readings are off by $sigma", ({ nodes, sigma }) => {
    const noise = seededNoise(nodes)
    const plan = makeSteadyPlanner()
    const ids = Array.from({ length: nodes }, (_, index) => `n${index}`)
    for (let round = 0; round < 1000; round++) {
      const reading = ids.map((id) => [id, times(20, 10 * (1 + sigma * noise()))] as const)
      assert.deepStrictEqual(plan(clusterOf(Object.fromEntries(reading))).moves, [], `round ${round}`)
    }
  })
})
