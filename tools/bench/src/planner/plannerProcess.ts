/**
 * `node plannerProcess.ts SHARDS NODES COPIES`: measures the planner on one size of cluster, and prints a
 * `PlannerMeasurement` as JSON.
 */
import { planShards } from "@coterie/rebalancer"

import { median } from "../harness/median.ts"
import { carryOut, fullestOf } from "./clusterState.ts"
import type { PlannerMeasurement, PlannerRow } from "./plannerBenchmark.ts"
import { type ClusterSize, skewedCluster } from "./skewedCluster.ts"

/**
 * Median of an odd number of runs. Runs of the same size go before them and are not counted: the compiler has done its
 * work by then.
 */
const runPlanner = (size: ClusterSize, settle: number): PlannerRow => {
  const snapshot = skewedCluster(size)
  const plan = () => planShards(snapshot, { settle, maxMoves: size.shards * size.copies })
  const [warmUps, runs] = size.shards < 100_000 ? [101, 101] : [10, 9]
  const times: Array<number> = []
  for (let run = 0; run < warmUps + runs; run++) {
    const start = performance.now()
    plan()
    times.push(performance.now() - start)
  }
  const { moves } = plan()
  return {
    ...size,
    planner: `coterie, settle ${settle}`,
    before: fullestOf(snapshot),
    after: fullestOf(carryOut(snapshot, moves)),
    moves: moves.length,
    millis: median(times.slice(-runs))
  }
}

const [shards = 0, nodes = 0, copies = 0] = process.argv.slice(2).map(Number)
const measurement: PlannerMeasurement = {
  rows: [0.05, 0.03].map((settle) => runPlanner({ shards, nodes, copies }, settle)),
  memoryMegabytes: process.resourceUsage().maxRSS / 1000
}
console.log(JSON.stringify(measurement))
