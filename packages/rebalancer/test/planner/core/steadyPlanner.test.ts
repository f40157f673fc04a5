import { assert, it } from "@effect/vitest"

import { makeSnapshot } from "../../../src/planner/core/model/snapshot.ts"
import { makeSteadyPlanner } from "../../../src/planner/core/steadyPlanner.ts"
import { seededNoise } from "../../support/seededNoise.ts"

/** Two nodes with equally many keys; the only shard of `a` takes this much processor time. */
const reading = (cpu: number) => ({
  dimensions: ["cpu", "keys"],
  nodes: ["a", "b"].map((id) => ({ id, condition: "active" as const })),
  shards: {
    count: 2,
    copies: 1,
    replicas: Int32Array.of(0, 1),
    load: Float64Array.of(cpu, 100, cpu / 3, 100)
  }
})

const lastPlan = (cpus: ReadonlyArray<number>) => cpus.map(reading).map(makeSteadyPlanner()).at(-1)
const idle = (readings: number) => Array.from({ length: readings }, () => 0)
const bursts = [90, 0, 90, 0, 90, 0, 90]

it("a node that was hot is no longer called hot when the load has ended", () => {
  const plan = lastPlan([...bursts, ...idle(24)])
  assert.deepStrictEqual(plan?.hot, [])
  assert.strictEqual(plan?.rest?._tag, "balanced")
})

it("load that comes in bursts still counts between them", () => {
  const plan = lastPlan([...bursts, ...idle(15), 90, ...idle(15)])
  assert.include(plan?.hot[0], { node: "a", dimension: "cpu" })
})

/** Ten nodes with twenty shards each; all shards of a node read alike. */
const tenNodes = (loadOf: (node: number) => number) => {
  const replicas = Int32Array.from({ length: 200 }, (_, shard) => shard % 10)
  return {
    dimensions: ["cpu"],
    nodes: Array.from({ length: 10 }, (_, node) => ({ id: `n${node}`, condition: "active" as const })),
    shards: { count: 200, copies: 1, replicas, load: Float64Array.from(replicas, loadOf) }
  }
}

/** Whether each plan moves anything when n0 reads as given, after fifty rounds in which nodes read up to 10 % off. */
const movesAfterNoise = (readings: ReadonlyArray<number>) => {
  const plan = makeSteadyPlanner()
  for (let round = 0; round < 50; round++) plan(tenNodes((node) => 0.9 + 0.1 * ((node + round) % 3)))
  return readings.map((load) => plan(tenNodes((node) => (node === 0 ? load : 1))).moves.length > 0)
}

it("two outliers in a row move nothing", () => {
  assert.notInclude(movesAfterNoise([1.4, 1.4, 1, 1, 1, 1]), true)
})

it("a load that doubles is moved at its second reading", () => {
  assert.deepStrictEqual(movesAfterNoise([2, 2]), [false, true])
})

it("a first reading fills a node without load, but not one that reads half of the others' load", () => {
  const plans = [0, 0.45].map((load) => makeSteadyPlanner()(tenNodes((node) => (node === 0 ? load : 1))))
  assert.isNotEmpty(plans[0]?.moves)
  assert.isEmpty(plans[1]?.moves)
})

it.each([
  ["only follows", ["cpu"], { ab: 24, ac: 16 }, "suspect"],
  ["is too empty beside an unused dimension", ["cpu", "bytes"], { a: 27, b: 27, c: 27, d: 19 }, "active"]
])("steady readings remove the doubt about a node that %s", (_, dimensions, counts, conditionOfA) => {
  const snapshot = makeSnapshot({
    dimensions,
    nodes: [...new Set(Object.keys(counts).join(""))].map((id) => ({
      id,
      condition: id === "a" ? conditionOfA : "active"
    })),
    shards: Object.entries(counts).flatMap(([on, length]) =>
      Array.from({ length }, () => ({ replicas: on.split(""), load: [1, 0].slice(0, dimensions.length) }))
    )
  })
  const plan = makeSteadyPlanner()
  assert.isNotEmpty(Array.from({ length: 14 }, () => plan(snapshot).moves).flat())
})

/** Six nodes have eight equal shards each, whose figures are off by 30 %. Returns the rounds in which shards moved. */
const roundsWithMoves = (isRefreshed, loadOf = (_round: number, _shard: number) => 1) => {
  const noise = seededNoise(7)
  const plan = makeSteadyPlanner()
  const nodes = "abcdef".split("").map((id) => ({ id }))
  const shards = Array.from({ length: 48 }, (_, shard) => ({ replicas: [nodes[shard % 6].id], load: [0, 0] }))
  return Array.from({ length: 400 }, (_, round) => round).filter((round) => {
    for (const [shard, { load }] of shards.entries()) {
      if (round === 0 || isRefreshed(round, shard)) load[0] = loadOf(round, shard) * Math.exp(0.3 * noise())
      // The other kind of load is fresh in every round.
      load[1] = 1 + 0.05 * noise()
    }
    const { moves } = plan(makeSnapshot({ dimensions: ["queries", "cpu"], nodes, shards }))
    for (const { shard, to } of moves) shards[shard].replicas = [to]
    return moves.length > 0
  })
}

it.each([
  ["all at once", (round) => round % 10 === 0],
  ["node by node", (round, shard) => (round + 3 * (shard % 6)) % 20 === 0],
  ["slowly on some nodes only", (round, shard) => shard % 2 === 0 || round % 10 === 0],
  ["not at all for a while", (round) => round < 200 || round > 290]
])("noise moves nothing for long if its figures are refreshed %s", (_, isRefreshed) =>
  assert.isEmpty(roundsWithMoves(isRefreshed).filter((round) => round >= 120))
)

it("a sudden change in slowly refreshed loads is moved at its second figure", () => {
  const rounds = roundsWithMoves(
    (round) => round % 10 === 0,
    (round, shard) => (round >= 200 && shard % 6 === 0 ? 3 : 1)
  )
  assert.closeTo(rounds.find((round) => round >= 120) ?? Infinity, 215, 5)
})

/** Like `roundsWithMoves`, but the figures are exact and fresh in every round. */
const roundsWithMovesFor = (loadOf) => {
  const plan = makeSteadyPlanner()
  const nodes = "abcdef".split("").map((id) => ({ id }))
  const shards = Array.from({ length: 120 }, (_, shard) => ({ replicas: [nodes[shard % 6].id], load: [0] }))
  return Array.from({ length: 300 }, (_, round) => round).filter((round) => {
    for (const [shard, { load }] of shards.entries()) load[0] = loadOf(round, shard)
    const { moves } = plan(makeSnapshot({ dimensions: ["queries"], nodes, shards }))
    for (const { shard, to } of moves) shards[shard].replicas = [to]
    return moves.length > 0
  })
}

it("a step in exact loads that change only every 40 rounds is moved before the next step", () => {
  const rounds = roundsWithMovesFor(
    (round, shard) => (round >= 200 && shard % 6 === 0 ? 250 : 100) + Math.floor(round / 40)
  )
  assert.closeTo(rounds[0] ?? Infinity, 210, 10)
})

it("the zeros of a shard that is busy in every fifth round count like its other figures", () => {
  const noise = seededNoise(7)
  const rounds = roundsWithMovesFor((round, shard) => {
    const burst = (round + Math.floor(shard / 6)) % 5 === 0 ? 5 : 0
    return (shard % 6 === 0 ? burst : 1) * Math.exp(0.3 * noise())
  })
  assert.isEmpty(rounds.filter((round) => round >= 60))
})
