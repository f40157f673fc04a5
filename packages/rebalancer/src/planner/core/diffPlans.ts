/** What changed between two plans. */
import type { Plan, ShardMove } from "./plan.ts"

/** Moves by what became of them. */
export interface PlanDifference {
  /** Only the later plan has them. */
  readonly added: ReadonlyArray<ShardMove>
  /** Only the earlier plan has them. */
  readonly dropped: ReadonlyArray<ShardMove>
}

/** Compares the moves of two plans; the same shard between the same nodes is the same move. */
export const diffPlans = (earlier: Plan, later: Plan): PlanDifference => {
  const [before, after] = [new Set(earlier.moves.map(nameOf)), new Set(later.moves.map(nameOf))]
  return {
    added: later.moves.filter((move) => !before.has(nameOf(move))),
    dropped: earlier.moves.filter((move) => !after.has(nameOf(move)))
  }
}

const nameOf = ({ from, kind, shard, to }: ShardMove): string => JSON.stringify([kind, shard, from, to])
