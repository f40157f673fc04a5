/** Other ways to decide which shards move, for comparison; each was written from its published rule. */
import type { ClusterSnapshot, ShardMove } from "@coterie/rebalancer"

import { fullnessOf } from "./clusterState.ts"

/** Decides at most `maxMoves` moves; asked again until it has none or its moves are used up. */
export type Opponent = (snapshot: ClusterSnapshot, maxMoves: number) => ReadonlyArray<ShardMove>

/**
 * One score for each node. Once the scores are over 20 % of their mean apart, the nodes above the mean give shards to
 * those below it, round robin. The rule does not ask whether a move helps.
 */
const byScore: Opponent = (snapshot, maxMoves) => {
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
  "one score for each node": byScore,
  "equal counts": byCount(0, false),
  "redis-cli --cluster rebalance": byCount(0.02, true)
}
