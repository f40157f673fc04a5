/** What moves make of a cluster, worked out apart from the planner. */
import type { ClusterSnapshot, ShardMove } from "@coterie/rebalancer"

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
