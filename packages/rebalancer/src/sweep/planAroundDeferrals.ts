/**
 * Finds the repairs that can start without the steps that keep being deferred. A sweep starts them first. Its own plan
 * counts them as in progress, so the deferred steps get only the room, seats and turns that are left.
 */
import { Effect } from "effect"

import type { Planner } from "../Planner.ts"
import type { DecidedPlan } from "../planner/core/explain/explain.ts"
import { makeLayout } from "../planner/core/model/layout.ts"
import type { ClusterSnapshot } from "../planner/core/model/snapshot.ts"
import { amountUnmet } from "../planner/core/model/unmet.ts"
import { type Deferrals, endPass, isRetry, listDetours } from "./core/deferrals.ts"
import { readySteps, type Step } from "./core/steps.ts"
import { runPlanner } from "./sweepSteps.ts"

interface Sweep {
  readonly deferrals: Deferrals
  readonly running: ReadonlyArray<Step>
  /** As for `runPlanner`. */
  readonly movesMax: number
  /** The steps that a pause or a busy node does not hold back. */
  readonly allowed: (steps: ReadonlyArray<Step>) => ReadonlyArray<Step>
}

interface Repairs {
  /** The steps that may start now. */
  readonly steps: ReadonlyArray<Step>
  /** How many could start if no retry were running. */
  readonly wanted: number
}

/** Plans nothing unless a step keeps being deferred. Ends the pass if it finds no repair. */
export const planAroundDeferrals = Effect.fnUntraced(function* (
  snapshot: ClusterSnapshot,
  sweep: Sweep
): Effect.fn.Return<Repairs, never, Planner> {
  const { deferrals, running } = sweep
  const retries = running.filter((step) => isRetry(deferrals, step))
  const retrying = new Set(retries.map(({ shard }) => shard))
  const isOther = ({ shard }: Pick<Step, "shard">): boolean => !retrying.has(shard)
  const detours = listDetours(deferrals, snapshot, retries)
  for (const backoff of detours) {
    // A running retry would hide the repairs that need its room.
    const pending = (snapshot.pending ?? []).filter(isOther)
    const wanted = yield* findRepairs({ ...snapshot, backoff, pending }, { ...sweep, running: running.filter(isOther) })
    if (wanted.length === 0) continue
    const steps = retries.length === 0 ? wanted : yield* findRepairs({ ...snapshot, backoff }, sweep)
    return { steps, wanted: wanted.length }
  }
  if (detours.length > 0) endPass(deferrals, running)
  return { steps: [], wanted: 0 }
})

/** The repairs that can start now. If the plan's repairs must all wait, its other moves may make room for them. */
const findRepairs = Effect.fnUntraced(function* (snapshot: ClusterSnapshot, { allowed, movesMax, running }: Sweep) {
  const decided = yield* runPlanner({ ...snapshot, isTentative: true }, movesMax)
  if (decided === undefined) return []
  const { moves } = decided.plan
  const repaired = new Set(moves.flatMap(({ cause, shard }) => (cause === "balance" ? [] : [shard])))
  const ready = allowed(readySteps(snapshot, decided.plan, running))
  const repairs = ready.filter(({ kind, shard }) => kind === "drop" || repaired.has(shard))
  return repairs.length === 0 && (repaired.size > 0 || mayRepairLater(decided)) ? ready : repairs
})

/**
 * Whether `maxMoves` may have cut a repair from the plan. If three shards must leave n2 before a drained shard fits
 * there, a plan of one move shows only the cause `balance`. Stranded replicas don't count: no move makes room for
 * them.
 */
const mayRepairLater = ({ plan, snapshot }: DecidedPlan): boolean =>
  "remaining" in plan && plan.remaining > 0 && amountUnmet(makeLayout(snapshot)) > plan.stranded.length
