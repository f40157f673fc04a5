/** Decides one sweep over a `Placement`: check the gate, read who owns what, plan. It changes nothing in the cluster. */
import { fewOf } from "@coterie/election/rules"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect } from "effect"

import type { Planner } from "../Planner.ts"
import type { DecidedPlan } from "../planner/core/explain/explain.ts"
import { hasNodeToEmpty, listUndone, withDrains } from "../planner/core/model/backlog.ts"
import type { ClusterSnapshot } from "../planner/core/model/snapshot.ts"
import { sayUnreadable } from "../planner/core/model/unmet.ts"
import { type Deferrals, isRetry } from "./core/deferrals.ts"
import { failuresIn, noteLeavingNodes, sayBackoff } from "./core/failures.ts"
import { onlyEmptying, pendingWith, readySteps, renumber, type Step } from "./core/steps.ts"
import { findBusyNode, isRunning, ownCpuOf, withinLimits } from "./core/sweepLimits.ts"
import type { DispatchState } from "./dispatchMoves.ts"
import type { ElectionGate } from "./ElectionGate.ts"
import { Placement, PlacementUnavailable } from "./Placement.ts"
import { planAroundDeferrals } from "./planAroundDeferrals.ts"
import { loopMetrics, reportPlan } from "./rebalancerMetrics.ts"
import type { RebalancerOptions } from "./RebalancerOptions.ts"
import { overridesUnreadable, readOverrides } from "./stillWanted.ts"
import { explainSkip, type SkipReason } from "./SweepDecision.ts"
import {
  checkGate,
  countFailure,
  dispatching,
  runPlanner,
  skip,
  type SweepOutcome,
  truncateDetail,
  unplannable
} from "./sweepSteps.ts"

/** The services that `decidePlacement` reads. */
export type PlacementInputs = ElectionGate | Placement | Planner

/** Beyond its plan, a sweep looks for a target for at least this many replicas, because some replicas may have none. */
const evacuationsMin = 2000

/** Decides one sweep, counting the moves in progress as done. */
export const decidePlacement = Effect.fn("Rebalancer.decide")(function* (
  options: RebalancerOptions,
  earlier: DispatchState
): Effect.fn.Return<SweepOutcome, never, PlacementInputs> {
  const electing = yield* checkGate(options)
  if (electing !== undefined) return { ...skip(electing), isPremature: true }

  const read = yield* Effect.result(readPlacement(options))
  if (read._tag === "Failure") {
    const detail = truncateDetail(read.failure.message)
    yield* countFailure("metrics_snapshot", "No placement for this sweep", detail)
    return skip({ _tag: "metricsUnavailable", detail })
  }
  const overrides = yield* readOverrides(options)
  if (overrides === undefined) return { ...overridesUnreadable, isPremature: true }
  const running = renumber(earlier.running, read.success)
  const pending = pendingWith(read.success, running)
  // Pending moves that this loop has not started, such as those of a former leader.
  const foreign = pending.length - running.filter(({ kind }) => kind !== "drop").length
  const stepsLeftUnder = (most: number): number => Math.max(0, most - earlier.running.length - foreign)
  const movesAtOnce = stepsLeftUnder(Math.min(options.maxMovesTotal, options.maxMovesPending))
  // `Dispatches` refuses and counts the steps beyond `maxMovesPending`, but it knows only its own.
  const room = foreign > 0 ? movesAtOnce : stepsLeftUnder(options.maxMovesTotal)
  const drained = withDrains(read.success, overrides.drained)
  noteLeavingNodes(earlier.failures, drained)
  const snapshot: ClusterSnapshot = {
    ...drained,
    ...failuresIn(earlier.failures, drained, running),
    pending,
    movesAtOnce,
    without: [...(read.success.without ?? []), ...earlier.unsupported]
  }
  // Each step reads all shards. Timers run between the steps, so that a large cluster does not cost the lease.
  yield* Effect.yieldNow
  const { deferrals } = earlier.failures
  return yield* planSteps(snapshot, { deferrals, running, room, isPaused: overrides.paused !== null }, options)
})

interface Circumstances {
  readonly deferrals: Deferrals
  readonly isPaused: boolean
  /** How many steps the sweep may pass on. */
  readonly room: number
  readonly running: ReadonlyArray<Step>
}

const planSteps = Effect.fnUntraced(function* (
  read: ClusterSnapshot,
  { deferrals, isPaused, room, running }: Circumstances,
  options: RebalancerOptions
): Effect.fn.Return<SweepOutcome, never, Placement | Planner> {
  const obstacles = yield* warnOfObstacles(read)
  const busy = yield* findPressure(read, options.backpressureCpu)
  const isHeld = isPaused || busy !== undefined
  // A drain must not wait for a step that is held back.
  const snapshot: ClusterSnapshot =
    isHeld && hasNodeToEmpty(read) ? { ...read, without: ["adds", "drops", "balancing"] } : read
  const allowed = (steps: ReadonlyArray<Step>) => (isHeld ? onlyEmptying(steps, snapshot) : steps)
  const movesMax = Math.max(evacuationsMin, options.maxMovesPending)
  const { movesAtOnce = room } = snapshot

  const repairs = yield* planAroundDeferrals(snapshot, { allowed, deferrals, movesMax, running })
  const first = withinLimits(repairs.steps, { ...options, maxMovesTotal: movesAtOnce })
  const decided = yield* runPlanner(
    { ...snapshot, pending: pendingWith(snapshot, first), movesAtOnce: movesAtOnce - first.length },
    movesMax
  )
  if (decided === undefined) return unplannable
  yield* Effect.yieldNow
  yield* reportPlan(decided)
  // Overlapping retries could take up the limit on moves forever, and starve a waiting repair.
  const mayRetry = first.length >= repairs.wanted
  const ready = readySteps(decided.snapshot, decided.plan, [...running, ...first]).filter(
    (step) => mayRetry || !isRetry(deferrals, step)
  )
  if (first.length + ready.length === 0) return { ...skip(reasonToWait(decided, running, obstacles)), decided }
  yield* Effect.yieldNow
  const further = allowed(ready)
  if (first.length + further.length > 0)
    return { ...dispatchWithinLimits({ first, further }, decided, room, options), decided }
  if (busy === undefined) return { ...skip(nothingToMove("operators paused the moves")), decided }
  yield* loopMetrics.failed("backpressure")
  return { ...skip({ _tag: "backpressure", ...busy }), decided }
})

/**
 * An obstacle keeps the loop from balancing the whole cluster, whatever the plan says. Logs a warning for each
 * obstacle, and returns a clause for each.
 */
const warnOfObstacles = Effect.fnUntraced(function* (
  snapshot: ClusterSnapshot
): Effect.fn.Return<ReadonlyArray<string>> {
  const undone = listUndone(snapshot)
  const obstacles = [
    {
      warning:
        "Some shards have too few or too many replicas; give the MigrationDispatcher addReplica and dropReplica, or change them yourself",
      detail: undone.length > 0 ? `the dispatcher cannot ${fewOf(undone)}` : undefined,
      shards: undone.length
    },
    {
      warning: "Some steps keep failing; the loop plans around them, and will try them again later",
      detail: sayBackoff(snapshot)
    },
    {
      warning: "A load cannot be read; the Placement must report a finite number of at least 0",
      detail: sayUnreadable(snapshot)
    }
  ]
  for (const { warning, ...fields } of obstacles)
    if (fields.detail !== undefined)
      yield* Effect.logWarning(warning).pipe(Effect.annotateLogs(fields), logSeldom(warning))
  return obstacles.flatMap(({ detail }) => detail ?? [])
})

const nothingToMove = (detail: string): SkipReason => ({
  _tag: "nothingToMove",
  detail: truncateDetail(detail)
})

const waiting = nothingToMove("the sweep is waiting for the moves in progress")

/** A cluster is not balanced while steps are running, or while there are obstacles. */
const reasonToWait = (
  { plan: { rest }, snapshot }: DecidedPlan,
  running: ReadonlyArray<Step>,
  obstacles: ReadonlyArray<string>
): SkipReason => {
  const { pending = [] } = snapshot
  if (rest?._tag === "noEligibleTarget" && obstacles.length > 0 && hasNodeToEmpty(snapshot))
    return nothingToMove(["no node can take the shards of dead or drained nodes", ...obstacles].join("; "))
  if (rest !== undefined && rest._tag !== "balanced" && rest._tag !== "idle")
    return obstacles.length === 0 ? rest : nothingToMove([...new Set([explainSkip(rest), ...obstacles])].join("; "))
  if (running.length + pending.length > 0) return waiting
  if (obstacles.length > 0) return nothingToMove(obstacles.join("; "))
  return rest ?? nothingToMove("the plan has no step that the dispatcher can take")
}

/** The plan contains the `further` steps, and counts the `first` steps as in progress. */
const dispatchWithinLimits = (
  { first, further }: Readonly<Record<"first" | "further", ReadonlyArray<Step>>>,
  { plan }: DecidedPlan,
  room: number,
  { maxMovesPerGroup, maxMovesTotal }: RebalancerOptions
): SweepOutcome => {
  const steps = withinLimits([...first, ...further], { maxMovesPerGroup, maxMovesTotal: room })
  if (steps.length === 0)
    return skip(
      maxMovesTotal > 0 && maxMovesPerGroup > 0 ? waiting : nothingToMove("maxMovesTotal or maxMovesPerGroup is 0")
    )
  const repairs = (plan.drops?.length ?? 0) + plan.moves.filter(({ cause }) => cause !== "balance").length
  const isCut = "remaining" in plan && plan.remaining !== 0
  // With `maxMovesTotal`, the user has chosen a pace.
  const isRepairing = maxMovesTotal === Infinity && repairs > (isCut ? 0 : steps.length - first.length)
  return { ...dispatching(steps), isRepairing }
}

const defaultBackpressureCpu = 0.8

const findPressure = Effect.fnUntraced(function* (snapshot: ClusterSnapshot, threshold: number | undefined) {
  // A node whose shards use much CPU is the one to relieve, so their load holds moves back only if the user asks.
  if (threshold === undefined) return findBusyNode(snapshot, defaultBackpressureCpu, false)
  const hasShardCpu = snapshot.dimensions.includes("cpu") && (yield* Placement).isCpuRelative !== true
  const unknown = hasShardCpu
    ? undefined
    : snapshot.nodes.find((node) => isRunning(node) && ownCpuOf(node) === undefined)
  if (unknown !== undefined)
    yield* Effect.logWarning(
      `Rebalancer.layerPlacement cannot apply backpressureCpu to node ${unknown.id}: give each node of the snapshot a cpu from 0 to 1. layerValkey has its own backpressureCpu`
    ).pipe(logSeldom("backpressureCpu without cpu"))
  return findBusyNode(snapshot, threshold, hasShardCpu)
})

const readPlacement = ({ readTimeout }: RebalancerOptions) =>
  Effect.flatMap(Placement, ({ read }) =>
    Effect.timeoutOrElse(read, {
      duration: readTimeout,
      orElse: () => Effect.fail(new PlacementUnavailable({ detail: "the source did not answer" }))
    })
  )
