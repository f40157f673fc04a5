/** Finds what changed between two plans. */
import type { Plan, ShardMove } from "../model/plan.ts"

/** How the moves of two plans differ, as `diffPlans` returns it. */
export interface PlanDifference {
  /** Only the later plan has them. */
  readonly added: ReadonlyArray<ShardMove>
  /** Only the earlier plan has them. */
  readonly dropped: ReadonlyArray<ShardMove>
}

/** Compares the moves of two plans. Two moves are equal if they take the same shard from the same node to the same node. */
export const diffPlans = (earlier: Plan, later: Plan): PlanDifference => {
  const before = new Set(earlier.moves.map(moveKey))
  const after = new Set(later.moves.map(moveKey))
  return {
    added: later.moves.filter((move) => !before.has(moveKey(move))),
    dropped: earlier.moves.filter((move) => !after.has(moveKey(move)))
  }
}

const moveKey = ({ from, kind, shard, to }: ShardMove): string => JSON.stringify([kind, shard, from, to])
