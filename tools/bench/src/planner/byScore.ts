/** A simple way to decide which shards move, for comparison. */
import type { ClusterSnapshot, ShardMove } from "@coterie/rebalancer"

import { fullnessOf } from "./clusterState.ts"

/**
 * One score for each node. Once the scores are over 20 % of their mean apart, the nodes above the mean give shards to
 * those below it, round robin. The rule does not ask whether a move helps.
 */
export const byScore = (snapshot: ClusterSnapshot, maxMoves: number): ReadonlyArray<ShardMove> => {
  const { nodes, shards } = snapshot
  const scores = fullnessOf(snapshot).map((ratios) => ratios.reduce((sum, ratio) => sum + ratio, 0))
  const mean = scores.reduce((sum, score) => sum + score, 0) / scores.length
  if (Math.max(...scores) - Math.min(...scores) <= 0.2 * mean) return []
  const coldestFirst = nodes
    .map(({ id }, node) => ({ id, node, score: scores[node] ?? 0 }))
    .toSorted((a, b) => a.score - b.score)
  const cold = coldestFirst.filter(({ score }) => score < mean)
  const led = Map.groupBy(Array(shards.count).keys(), (shard) => shards.replicas[shard * shards.copies])
  return coldestFirst
    .filter(({ score }) => score > mean)
    .toReversed()
    .flatMap(({ id, node }) => (led.get(node) ?? []).map((shard) => ({ shard, from: id })))
    .slice(0, maxMoves)
    .map(({ from, shard }, index) => {
      const { id: to = "", node = -1 } = cold[index % cold.length] ?? {}
      const hasCopy = shards.replicas.subarray(shard * shards.copies, (shard + 1) * shards.copies).includes(node)
      return { shard, kind: hasCopy ? "leader" : "replica", from, to, cause: "balance" }
    })
}
