/** Other ways to decide which shards move, for comparison; each was written from its published rule. */
import type { ClusterSnapshot, ShardMove } from "@coterie/rebalancer"
import { planSnapshot } from "@coterie/rebalancer/-/src/compat/nodedb/core/planSnapshot.ts"

import { fullnessOf } from "./clusterState.ts"

/** Decides at most `maxMoves` moves; asked again until it has none or its moves are used up. */
export type Opponent = (snapshot: ClusterSnapshot, maxMoves: number) => ReadonlyArray<ShardMove>

/** The load planner of `nodedbCompat`: one number per node, round robin over cold nodes. */
const nodedbCompat: Opponent = (snapshot, maxMoves) => {
  const ratios = fullnessOf(snapshot)
  const nodes = snapshot.nodes.map((node, index) =>
    Object.assign({}, node, { score: ratios[index]?.reduce((sum, ratio) => sum + ratio, 0) ?? 0 })
  )
  const options = { imbalanceThresholdPercent: 20, maxMovesPerGroup: 1, maxMovesTotal: maxMoves }
  return planSnapshot({ ...snapshot, nodes }, options).moves
}

/**
 * Evens out numbers of shards: a node that has more than its part of them, weighted by capacity and beyond `tolerance`,
 * gives its lowest ones to those that have less.
 */
const byCount =
  (tolerance: number, isWeighted: boolean): Opponent =>
  ({ nodes, shards }, maxMoves) => {
    const weights = nodes.map(({ capacity }) => (isWeighted ? (capacity?.[0] ?? 1) : 1))
    const allWeights = weights.reduce((a, b) => a + b, 0)
    const expected = weights.map((weight) => Math.floor((shards.count * weight) / allWeights))
    const owned: ReadonlyArray<Array<number>> = nodes.map(() => [])
    for (let shard = 0; shard < shards.count; shard++) owned[shards.replicas[shard * shards.copies] ?? 0]?.push(shard)
    const surplus = owned.map((own, node) => own.length - (expected[node] ?? 0))
    if (surplus.every((count, node) => Math.abs(count) <= tolerance * (expected[node] ?? 0))) return []
    const vacancies = surplus.flatMap((count, node) => Array.from({ length: Math.max(0, -count) }, () => node))
    const given = owned.flatMap((own, node) =>
      own.slice(0, Math.max(0, surplus[node] ?? 0)).map((shard) => ({ shard, node }))
    )
    return given.slice(0, Math.min(maxMoves, vacancies.length)).map(({ node, shard }, index) => ({
      shard,
      kind: "replica",
      from: nodes[node]?.id,
      to: nodes[vacancies[index] ?? 0]?.id ?? "",
      cause: "balance"
    }))
  }

/** Every opponent by its name. */
export const opponents: Readonly<Record<string, Opponent>> = {
  nodedbCompat,
  "equal counts": byCount(0, false),
  "redis-cli --cluster rebalance": byCount(0.02, true)
}
