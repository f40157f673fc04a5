/** How much load the plans copy, and how little would give the same fullest node. A handover copies nothing. */

import { activeIn, at, type Cluster, fairShare, loadOn, sum } from "./Cluster.ts"
import { solveMovingLeast } from "./solve.ts"

export interface Copied {
  readonly replicas: number
  /** The `load` of their shards, summed over all dimensions. */
  readonly load: number
}

/** For one new replica of each of these shards. */
export const copiedFor = (cluster: Cluster, shards: ReadonlyArray<number>): Copied => ({
  replicas: shards.length,
  load: sum(shards.flatMap((shard) => at(cluster.shards, shard).load))
})

const copiedBetween = (start: Cluster, end: Cluster): Copied =>
  copiedFor(
    start,
    end.shards.flatMap(({ replicas }, shard) =>
      replicas.filter((id) => !at(start.shards, shard).replicas.includes(id)).map(() => shard)
    )
  )

/**
 * The least that the solver must copy so that no node is fuller than the fullest one of `end`. Its search is bounded,
 * so the direct way to `end` counts as a solution too.
 */
export const leastCopied = (start: Cluster, end: Cluster): Copied => {
  // Load that leaves a suspect node changes the fair shares, and the solver knows those of the start.
  const ratios = activeIn(end).flatMap(({ id }) =>
    end.dimensions.map((_, d) => loadOn(end, id, d) / fairShare(start, id, d))
  )
  const direct = copiedBetween(start, end)
  const solved = copiedBetween(start, solveMovingLeast(start, Math.max(...ratios) + 1e-9) ?? end)
  return solved.load <= direct.load ? solved : direct
}
