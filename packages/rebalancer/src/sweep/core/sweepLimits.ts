/** What limits the moves of a sweep over a placement: a busy node, and the maximum number of moves. */
import { makeLayout } from "../../planner/core/model/layout.ts"
import { capacitiesIn, type ClusterSnapshot, type SnapshotNode } from "../../planner/core/model/snapshot.ts"
import type { PlannedMove } from "./plannedMove.ts"

/** The CPU that the node reports itself, unless it is missing or unreadable. */
export const ownCpuOf = ({ cpu }: SnapshotNode): number | undefined =>
  cpu !== undefined && Number.isFinite(cpu) && cpu >= 0 ? cpu : undefined

/** A node that is dead or removed uses no CPU, whatever it reported last. */
export const isRunning = ({ condition }: SnapshotNode): boolean => condition !== "dead" && condition !== "removed"

/**
 * The first node whose CPU is above the threshold. With `hasShardCpu`, a node that reports none is judged by its
 * shards.
 */
export const findBusyNode = (snapshot: ClusterSnapshot, threshold: number, hasShardCpu: boolean) => {
  const ofShards = hasShardCpu ? cpuOfShards(snapshot) : []
  for (const [index, node] of snapshot.nodes.entries()) {
    const cpu = ownCpuOf(node) ?? ofShards[index] ?? 0
    if (cpu > threshold && isRunning(node)) return { node: node.id, cpu, threshold }
  }
  return undefined
}

/** Each node's load in the dimension `cpu`, divided by its capacity. */
const cpuOfShards = (snapshot: ClusterSnapshot): ReadonlyArray<number> => {
  const { dimensions, nodes } = snapshot
  const column = dimensions.indexOf("cpu")
  // Until a move has ended, its load is still at its source.
  const { load } = makeLayout({ ...snapshot, pending: [] })
  return capacitiesIn(nodes, column).map(
    (capacity, index) => (load[index * dimensions.length + column] ?? 0) / capacity
  )
}

/** The first moves that fit both limits. */
export const withinLimits = <Move extends Pick<PlannedMove, "shard">>(
  moves: ReadonlyArray<Move>,
  { maxMovesPerGroup, maxMovesTotal }: { readonly maxMovesPerGroup: number; readonly maxMovesTotal: number }
): ReadonlyArray<Move> => {
  const counts = new Map<number, number>()
  return moves
    .filter(({ shard }) => {
      const count = (counts.get(shard) ?? 0) + 1
      counts.set(shard, count)
      return count <= maxMovesPerGroup
    })
    .slice(0, maxMovesTotal)
}
