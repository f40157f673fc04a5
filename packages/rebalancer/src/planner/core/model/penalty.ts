/** A penalty lets the caller add a cost that a snapshot cannot express, such as the distance between nodes. */
import type { Layout, Rules } from "./layoutModel.ts"
import { show } from "./shapes.ts"
import type { ClusterSnapshot } from "./snapshot.ts"

/** A change to one shard that the planner is considering. */
export interface ConsideredMove {
  readonly shard: number
  /** The nodes that have the shard before this change, with the plan's other changes done. */
  readonly replicas: ReadonlyArray<string>
  /** Undefined for a copy that is added. */
  readonly from: string | undefined
  /** Undefined for a copy that is dropped. */
  readonly to: string | undefined
  /** False for a move that only balances. */
  readonly isRepair: boolean
  /** The shards that the plan already brings to `to`. */
  readonly arriving: () => ReadonlyArray<number>
}

/**
 * How much speaks against a change: 0 for nothing. Balancing makes only moves without a penalty. A repair or a drop
 * takes the lowest penalty that failure domains allow. No copy moves with a penalty of `Infinity`.
 */
export type PenaltyOf = (move: ConsideredMove) => number

/** The same by index. */
export const indexPenalty =
  ({ nodes }: ClusterSnapshot, penaltyOf: PenaltyOf): NonNullable<Rules["penalty"]> =>
  (layout, { from, isRepair, row, to }) => {
    const shard = Math.floor(row / layout.copies)
    const replicas: Array<string> = []
    for (let other = shard * layout.copies; other < (shard + 1) * layout.copies; other++) {
      const node = other === row ? from : layout.home[other]!
      if (node >= 0) replicas.push(nodes[node]!.id)
    }
    const arriving = () => arrivingAt(layout, to).filter((other) => other !== shard)
    const penalty = penaltyOf({
      shard,
      replicas,
      from: nodes[from]?.id,
      to: nodes[to]?.id,
      isRepair,
      arriving
    })
    if (penalty >= 0) return penalty
    throw new RangeError(`penaltyOf has returned ${show(penalty)}: it must return a number of at least 0, or Infinity`)
  }

/** Whether the shard had a copy on the node before the plan. */
export const wasOn = ({ copies, start }: Layout, shard: number, node: number): boolean => {
  for (let row = shard * copies; row < (shard + 1) * copies; row++) if (start[row] === node) return node >= 0
  return false
}

const arrivingAt = (layout: Layout, node: number): ReadonlyArray<number> => {
  const rows = layout.guests[node]?.filter((row) => layout.home[row] === node) ?? []
  return [...new Set(rows.map((row) => Math.floor(row / layout.copies)))].filter((shard) => !wasOn(layout, shard, node))
}
