/** The moves of a plan as the API lists them. */
import type { ShardMove } from "@coterie/rebalancer/core/planner/plan"

/** One entry for each pair of nodes with the ids of its shards in order, the most shards first. */
export const movesByWay = (moves: ReadonlyArray<ShardMove>) =>
  [...Map.groupBy(moves, ({ from = "nobody", to }) => JSON.stringify([from, to])).values()]
    .map((group) => ({
      from: group[0]?.from ?? "nobody",
      to: group[0]?.to ?? "",
      shards: group.map(({ shard }) => shard).toSorted((a, b) => a - b)
    }))
    .toSorted((a, b) => b.shards.length - a.shards.length)
