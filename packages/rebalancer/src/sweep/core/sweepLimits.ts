/** What limits the moves of a sweep over a placement: a busy node, and the maximum number of moves. */
import { makeLayout } from "../../planner/core/layout.ts"
import { capacitiesIn, type ClusterSnapshot } from "../../planner/core/snapshot.ts"
import type { PlannedMove } from "./plannedMove.ts"

/**
 * The first node whose load in the dimension `cpu` is above this part of its capacity, which is 1 unless nodes state one. A node that is dead or removed
 * uses no cpu.
 */
export const findBusyNode = (snapshot: ClusterSnapshot, threshold: number) => {
  const { dimensions, nodes } = snapshot
  const column = dimensions.indexOf("cpu")
  // Until a move has ended, its load is still at its source.
  const { load } = makeLayout({ ...snapshot, pending: [] })
  const capacities = capacitiesIn(nodes, column)
  for (const [index, { condition, id }] of nodes.entries()) {
    const cpu = (load[index * dimensions.length + column] ?? 0) / (capacities[index] ?? 1)
    if (cpu > threshold && condition !== "dead" && condition !== "removed")
      return { node: id, cpu, threshold }
  }
  return undefined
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
