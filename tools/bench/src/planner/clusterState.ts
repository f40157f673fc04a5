/** What moves make of a cluster, worked out apart from the planner. */
import type { ClusterSnapshot, ShardMove } from "@coterie/rebalancer"

/** Each node's load by dimension as a part of its fair share. */
export const fullnessOf = ({ dimensions, nodes, shards }: ClusterSnapshot): ReadonlyArray<ReadonlyArray<number>> => {
  const width = dimensions.length
  const loads = new Float64Array(nodes.length * width)
  const total = new Float64Array(width)
  for (const [row, node] of shards.replicas.entries()) {
    const shard = Math.floor(row / shards.copies)
    for (let d = 0; d < width; d++) {
      const load = shards.load[shard * width + d] ?? 0
      loads[node * width + d] = (loads[node * width + d] ?? 0) + load
      total[d] = (total[d] ?? 0) + load
    }
  }
  const room = dimensions.map((_, d) => nodes.reduce((sum, { capacity }) => sum + (capacity?.[d] ?? 1), 0))
  return nodes.map(({ capacity }, node) =>
    dimensions.map((_, d) => {
      const fairShare = ((total[d] ?? 0) * (capacity?.[d] ?? 1)) / (room[d] ?? 1)
      return (loads[node * width + d] ?? 0) / fairShare
    })
  )
}

/** The snapshot with the moves done; the input is not changed. */
export const carryOut = (snapshot: ClusterSnapshot, moves: ReadonlyArray<ShardMove>): ClusterSnapshot => {
  const { copies } = snapshot.shards
  const replicas = snapshot.shards.replicas.slice()
  const indexes = new Map(snapshot.nodes.map(({ id }, index) => [id, index]))
  for (const { from, shard, to } of moves) {
    const row = replicas.subarray(shard * copies, (shard + 1) * copies)
    const giver = row.indexOf(indexes.get(from ?? "") ?? -1)
    const taker = row.indexOf(indexes.get(to) ?? -1)
    if (taker >= 0) row[taker] = indexes.get(from ?? "") ?? -1
    row[giver] = indexes.get(to) ?? -1
  }
  return { ...snapshot, shards: { ...snapshot.shards, replicas } }
}
