/** How evenly the planner spreads load, in how many moves and how fast, beside other ways to decide. */
import { execFileSync } from "node:child_process"
import { fileURLToPath } from "node:url"

import { makeWarmPlanner, planShards } from "@coterie/rebalancer"
import { markdownTable } from "@coterie/tools-trials/harness/table"

import { median } from "../harness/median.ts"
import { carryOut, fullestOf } from "./clusterState.ts"
import { opponents } from "./opponents.ts"
import { type ClusterSize, skewedCluster } from "./skewedCluster.ts"

/** One way to decide on one cluster. */
export interface PlannerRow extends ClusterSize {
  readonly planner: string
  /** The fullest node's part of its fair share in any dimension; 1 is the best there could be. */
  readonly before: number
  readonly after: number
  readonly moves: number
  readonly millis: number
}

/** What a process that measured one size of cluster found. */
export interface PlannerMeasurement {
  readonly rows: ReadonlyArray<PlannerRow>
  /** Its memory at its largest, in MB. */
  readonly memoryMegabytes: number
}

/** Everything that the benchmark found. */
export interface PlannerReport {
  readonly rows: ReadonlyArray<PlannerRow>
  /** Time to see that nothing needs to move among 1,000,000 shards after 1,000 loads changed, in ms. */
  readonly proofMillis: number
  /** Memory of the largest process at its largest, in MB. */
  readonly memoryMegabytes: number
  /** Promises that were not kept. */
  readonly broken: ReadonlyArray<string>
}

const sizes: ReadonlyArray<ClusterSize> = [
  { shards: 1000, nodes: 10, copies: 1 },
  { shards: 10_000, nodes: 10, copies: 1 },
  { shards: 16_384, nodes: 32, copies: 1 },
  { shards: 100_000, nodes: 100, copies: 1 },
  { shards: 1_000_000, nodes: 1000, copies: 1 },
  { shards: 1_000_000, nodes: 1000, copies: 3 }
]

/** Opponents need minutes beyond this. */
const opponentShardsMax = 100_000

/** Rounds that an opponent gets; together they may move as many shards as the planner did. */
const opponentRounds = 20

/** Runs it. */
export const plannerBenchmark = (say: (line: string) => void): PlannerReport => {
  const rows: Array<PlannerRow> = []
  const memory: Array<number> = []
  for (const size of sizes) {
    say(`${size.shards.toLocaleString("en")} shards on ${size.nodes} nodes, copies: ${size.copies}`)
    const ours = measure(size)
    rows.push(...ours.rows)
    memory.push(ours.memoryMegabytes)
    if (size.shards <= opponentShardsMax) rows.push(...runOpponents(size, ours.rows[0]?.moves ?? 0))
  }
  const proofMillis = timeProof()
  const memoryMegabytes = Math.max(...memory, process.resourceUsage().maxRSS / 1000)
  return { rows, proofMillis, memoryMegabytes, broken: brokenPromises(rows, proofMillis) }
}

/**
 * Measures our planner in a new process: agents plan in a thread of their own, too, which no other work has filled with
 * garbage.
 */
const measure = ({ copies, nodes, shards }: ClusterSize): PlannerMeasurement => {
  const program = fileURLToPath(new URL("plannerProcess.ts", import.meta.url))
  const size = [shards, nodes, copies].map(String)
  const command = ["--conditions=@coterie/source", program, ...size]
  return JSON.parse(execFileSync(process.execPath, command, { encoding: "utf8" })) as PlannerMeasurement
}

const runOpponents = (size: ClusterSize, budget: number): ReadonlyArray<PlannerRow> =>
  Object.entries(opponents).map(([planner, decide]) => {
    const start = skewedCluster(size)
    let snapshot = start
    let moved = 0
    let millis = 0
    for (let round = 0; round < opponentRounds && moved < budget; round++) {
      const began = performance.now()
      const moves = decide(snapshot, Math.min(budget - moved, Math.ceil(budget / opponentRounds)))
      millis += performance.now() - began
      if (moves.length === 0) break
      moved += moves.length
      snapshot = carryOut(snapshot, moves)
    }
    const outcome = { planner, before: fullestOf(start), after: fullestOf(snapshot), moves: moved, millis }
    return Object.assign(outcome, size)
  })

const timeProof = (): number => {
  const start = skewedCluster({ shards: 1_000_000, nodes: 1000, copies: 1 })
  const { moves } = planShards(start, { maxMoves: 1_000_000 })
  const balanced = carryOut(start, moves)
  const planner = makeWarmPlanner(balanced)
  planner.plan()
  const times = Array.from({ length: 41 }, (_, round) => {
    const changes = Array.from({ length: 1000 }, (_, index) => {
      const shard = (index * 997 + round * 31) % balanced.shards.count
      return {
        shard,
        load: Array.from(balanced.shards.load.subarray(shard * 3, shard * 3 + 3), (load) => load * 1.01)
      }
    })
    const began = performance.now()
    planner.update(changes)
    if (planner.plan().moves.length > 0) throw new Error("a balanced cluster was to stay as it is")
    return performance.now() - began
  })
  return median(times)
}

const brokenPromises = (rows: ReadonlyArray<PlannerRow>, proofMillis: number): ReadonlyArray<string> => {
  const broken: Array<string> = []
  const expect = (holds: boolean, otherwise: string): void => {
    if (!holds) broken.push(otherwise)
  }
  const ours = rows.filter(({ copies, planner }) => copies === 1 && planner.startsWith("coterie"))
  const find = (shards: number, settle: number) =>
    ours.find((row) => row.shards === shards && row.planner.endsWith(`${settle}`))
  const quick = find(1e6, 0.05)
  const fine = find(1e6, 0.03)
  expect((quick?.after ?? 9) <= 1.06, "1,000,000 shards: the fullest node is above 1.06 of its fair share")
  expect((fine?.after ?? 9) <= 1.04, "1,000,000 shards: the fullest node is above 1.04 of its fair share")
  // The smaller clusters take too little time for a steady ratio.
  for (const peer of rows.filter(({ planner, shards }) => planner.startsWith("redis-cli") && shards > 10_000)) {
    const ratio = (find(peer.shards, 0.05)?.millis ?? Number.NaN) / peer.millis
    expect(
      ratio <= 6,
      `${peer.shards} shards take ${ratio.toFixed(1)} times as long as with redis-cli's rule; the target is 6`
    )
  }
  const quickMillis = quick?.millis ?? Number.NaN
  expect(
    (fine?.millis ?? Number.NaN) <= 2.5 * quickMillis,
    "1,000,000 shards: 1.04 of a fair share takes over 2.5 times as long as 1.06"
  )
  expect(proofMillis <= 0.02 * quickMillis, "the proof that nothing needs to move takes over 2 % of the time of a plan")
  const growth = growthOf(rows)
  expect(growth <= growthMax, `100 times the shards take ${growth.toFixed(0)} times as long, n log n is ${growthMax}`)
  return broken
}

/** n log n from 10,000 to 1,000,000. */
const growthMax = 150

/**
 * How many times as long 1,000,000 shards take as 10,000 do, with 1,000 shards per node in both: nodes grow with the
 * shards, as clusters do.
 */
const growthOf = (rows: ReadonlyArray<PlannerRow>): number => {
  const millisOf = (shards: number): number =>
    rows.find((row) => row.shards === shards && row.copies === 1 && row.planner.startsWith("coterie"))?.millis ??
    Number.NaN
  return millisOf(1e6) / millisOf(1e4)
}

/** The result as tables for people. */
export const plannerTables = ({ memoryMegabytes, proofMillis, rows }: PlannerReport): ReadonlyArray<string> => [
  markdownTable(
    ["shards", "nodes", "copies", "planner", "fullest before", "after", "moves", "ms"],
    rows.map(({ after, before, copies, millis, moves, nodes, planner, shards }) => [
      shards.toLocaleString("en"),
      `${nodes}`,
      `${copies}`,
      planner,
      before.toFixed(2),
      after.toFixed(3),
      moves.toLocaleString("en"),
      millis.toFixed(millis < 10 ? 1 : 0)
    ])
  ),
  `Proof that nothing needs to move, 1,000,000 shards, 1,000 loads changed: ${proofMillis.toFixed(1)} ms. Memory at most ${memoryMegabytes.toFixed(0)} MB.`,
  `Each size was measured in a new process, after some plans to warm up. From 10,000 to 1,000,000 shards, 1,000 per node, the time grows ${growthOf(rows).toFixed(0)} times; n log n would be ${growthMax}.`
]
