/** Tracks recently moved shards, to detect one that keeps bouncing between nodes. */

/** How long a move counts as recent. */
const recentMillis = 3_600_000

/** Shards with the time of their last move, oldest first. */
export type RecentMoves = Map<number, number>

/** Notes shards that have moved, and returns how many of them had moved less than an hour before. */
export const noteMoves = (recent: RecentMoves, shards: ReadonlyArray<number>, nowMillis: number): number => {
  for (const [shard, movedAt] of recent) {
    if (nowMillis - movedAt < recentMillis) break
    recent.delete(shard)
  }
  // Deleted first, so that the order stays that of time.
  const again = shards.filter((shard) => recent.delete(shard)).length
  for (const shard of shards) recent.set(shard, nowMillis)
  return again
}
