/** The steps of a sweep: check the election gate, plan, and report a failure. */
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect } from "effect"

import { Planner } from "../Planner.ts"
import { emptyFirst } from "../planner/core/emptyFirst.ts"
import type { DecidedPlan } from "../planner/core/explain/explain.ts"
import type { ClusterSnapshot } from "../planner/core/model/snapshot.ts"
import { isChange, isMove, type Step } from "./core/steps.ts"
import { ElectionGate } from "./ElectionGate.ts"
import { loopMetrics, type RebalancerErrorKind, reportPlanning } from "./rebalancerMetrics.ts"
import type { RebalancerOptions } from "./RebalancerOptions.ts"
import type { SkipReason, SweepAction } from "./SweepDecision.ts"

/** What a sweep decided, with its plan if it got as far as planning. */
export interface SweepOutcome {
  readonly action: SweepAction
  /**
   * The action's steps in the order of their turns. The action lists moves and changes apart, so a limit would always
   * cut off the same kind.
   */
  readonly steps?: ReadonlyArray<Step>
  readonly decided?: DecidedPlan
  /** Whether further repairs may be waiting for these steps to end. */
  readonly isRepairing?: boolean
  /** Whether the sweep met an obstacle that usually ends within seconds. */
  readonly isPremature?: boolean
}

/**
 * Runs the planner. Logs and returns undefined when it refuses the snapshot. `emptyFirst` adds at most `movesMax`
 * moves, and none to a plan that states what is `remaining`: such a plan has left them out because of a limit.
 */
export const runPlanner = Effect.fnUntraced(function* (
  snapshot: ClusterSnapshot,
  movesMax: number = Infinity
): Effect.fn.Return<DecidedPlan | undefined, never, Planner> {
  const [took, planned] = yield* Effect.timed(Effect.result((yield* Planner).plan(snapshot)))
  yield* reportPlanning(took)
  yield* Effect.yieldNow
  if (planned._tag === "Success")
    return {
      snapshot,
      plan: emptyFirst(snapshot, planned.success, "remaining" in planned.success ? 0 : movesMax)
    }
  yield* countFailure("planner", "No plan for this sweep", truncateDetail(planned.failure.message))
  return undefined
})

/** The outcome of a sweep whose snapshot the planner refuses. */
export const unplannable: SweepOutcome = {
  action: { _tag: "Skipped", reason: { _tag: "nothingToMove", detail: "the planner refuses the snapshot" } }
}

/** The outcome of a sweep that moves nothing. */
export const skip = (reason: SkipReason): SweepOutcome => ({ action: { _tag: "Skipped", reason } })

/** The action that starts these steps. */
export const dispatching = (steps: ReadonlyArray<Step>): SweepOutcome => {
  const changes = steps.filter(isChange)
  return {
    action: { _tag: "Dispatched", moves: steps.filter(isMove), ...(changes.length > 0 && { changes }) },
    steps
  }
}

/** Counts and logs what kept a sweep from planning. */
export const countFailure = (kind: RebalancerErrorKind, message: string, detail: string) =>
  Effect.andThen(
    loopMetrics.failed(kind),
    Effect.logWarning(message).pipe(Effect.annotateLogs({ detail }), logSeldom(message))
  )

/** Limits a detail to 300 characters. Decisions are stored and sent, and a detail may quote a long answer from a source. */
export const truncateDetail = (detail: string): string => (detail.length <= 300 ? detail : `${detail.slice(0, 299)}…`)

/** The reason to skip the sweep if a group is electing or the gate times out; otherwise undefined. */
export const checkGate = ({ readTimeout }: RebalancerOptions) =>
  Effect.flatMap(ElectionGate, ({ anyGroupElecting }) =>
    Effect.timeoutOrElse(anyGroupElecting, {
      duration: readTimeout,
      orElse: () => Effect.succeed({ group: "unknown", detail: "the election gate did not answer" })
    })
  ).pipe(
    Effect.map((found) =>
      found === undefined
        ? undefined
        : { _tag: "electing" as const, group: found.group, detail: truncateDetail(found.detail) }
    )
  )
