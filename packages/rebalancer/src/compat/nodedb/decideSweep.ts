/**
 * Decides one sweep over a `ControlStore`: check the gate, read the loads, check for back-pressure, plan. It changes
 * nothing in the cluster.
 */
import { Membership } from "@coterie/membership"
import { Effect, Option } from "effect"

import type { Planner } from "../../Planner.ts"
import { emptyFirst } from "../../planner/core/emptyFirst.ts"
import { withDrains } from "../../planner/core/model/backlog.ts"
import type { ElectionGate } from "../../sweep/ElectionGate.ts"
import { loopMetrics } from "../../sweep/rebalancerMetrics.ts"
import type { RebalancerOptions } from "../../sweep/RebalancerOptions.ts"
import { readOverrides } from "../../sweep/stillWanted.ts"
import type { SkipReason } from "../../sweep/SweepDecision.ts"
import {
  checkGate,
  runPlanner,
  truncateDetail,
  countFailure,
  skip,
  type SweepOutcome,
  unplannable
} from "../../sweep/sweepSteps.ts"
import { ControlStore, ControlStoreError, StoreUnavailable } from "./ControlStore.ts"
import { viewControlState } from "./core/controlSnapshot.ts"
import type { ControlState } from "./core/controlState.ts"
import { normalizedScore } from "./core/load.ts"
import { rankScores } from "./core/loadPlan.ts"
import { LoadMetrics, LoadMetricsUnavailable, type LoadRecord } from "./LoadMetrics.ts"

/** The services that a decision is made from. */
export type SweepInputs = ElectionGate | LoadMetrics | ControlStore

/**
 * Decides one sweep. Its order is that of the `nodedbCompat` policy: election gate, load metrics, back-pressure, plan.
 * Nodes that must be emptied wait for the gate alone, as an election may be about to replace them.
 */
export const decideSweep = Effect.fn("Rebalancer.decide")(function* (
  options: RebalancerOptions
): Effect.fn.Return<SweepOutcome, never, SweepInputs | Planner> {
  const electing = yield* checkGate(options)
  if (electing !== undefined) return skip(electing)

  const records = yield* Effect.result(readLoads(options))
  if (records._tag === "Failure") {
    const detail = truncateDetail(records.failure.message)
    yield* countFailure("metrics_snapshot", "No load metrics for this sweep", detail)
    return yield* emptyNodesOr({ _tag: "metricsUnavailable", detail }, options)
  }
  const pressure = findPressure(records.success, options.backpressureCpu)
  if (pressure !== undefined) {
    yield* loopMetrics.failed("backpressure")
    yield* Effect.logInfo("A busy node holds the sweep back").pipe(Effect.annotateLogs({ ...pressure }))
    return yield* emptyNodesOr(pressure, options)
  }
  const control = yield* Effect.result(readControl(options))
  if (control._tag === "Failure") {
    const detail = truncateDetail(control.failure.message)
    yield* countFailure("control_store", "No control state for this sweep", detail)
    return skip({ _tag: "controlStoreUnavailable", detail })
  }
  return yield* planSweep(options, records.success, control.success.state)
})

/**
 * Moves groups off nodes that must be emptied, and nothing else; when there are none, the sweep is skipped for the
 * reason given.
 */
const emptyNodesOr = Effect.fnUntraced(function* (
  reason: SkipReason,
  options: RebalancerOptions
): Effect.fn.Return<SweepOutcome, never, ControlStore> {
  const control = yield* Effect.result(readControl(options))
  if (control._tag === "Failure") return skip(reason)
  const { snapshot, toPlannedMoves } = yield* view(control.success.state, new Map(), options)
  const plan = emptyFirst(snapshot, { moves: [], rest: undefined })
  const moves = toPlannedMoves(plan.moves).slice(0, options.maxMovesTotal)
  return moves.length === 0 ? skip(reason) : { action: { _tag: "Dispatched", moves }, decided: { snapshot, plan } }
})

const planSweep = Effect.fnUntraced(function* (
  options: RebalancerOptions,
  records: ReadonlyArray<LoadRecord>,
  state: ControlState
): Effect.fn.Return<SweepOutcome, never, Planner> {
  const scores = new Map(records.map((record) => [record.node, normalizedScore(record, options.weights)]))
  const { snapshot, toPlannedMoves } = yield* view(state, scores, options)
  const decided = yield* runPlanner(snapshot)
  if (decided === undefined) return unplannable
  const moves = toPlannedMoves(decided.plan.moves).slice(0, options.maxMovesTotal)
  const ranked = rankScores([...scores].map(([node, score]) => ({ node, score })))
  if (moves.length > 0) {
    const plan = { _tag: "Planned" as const, scores: ranked, moves }
    return { action: { _tag: "Dispatched", moves }, plan, decided }
  }
  const reason = decided.plan.rest ?? { _tag: "nothingToMove" }
  return { ...skip(reason), plan: { _tag: "NoPlan", scores: ranked, reason }, decided }
})

/**
 * The control state with dead members and operators' drains. If the drains cannot be read, `stillWanted` holds the
 * moves back.
 */
const view = Effect.fnUntraced(function* (
  state: ControlState,
  scores: ReadonlyMap<string, number>,
  options: RebalancerOptions
) {
  const { snapshot, toPlannedMoves } = viewControlState(state, { scores, gone: yield* goneMembers })
  return { snapshot: withDrains(snapshot, (yield* readOverrides(options))?.drained ?? []), toPlannedMoves }
})

/** Members that died or left; empty when the program has no `Membership`. */
const goneMembers = Effect.gen(function* () {
  const membership = yield* Effect.serviceOption(Membership)
  if (Option.isNone(membership)) return new Set<string>()
  const members = yield* membership.value.members
  return new Set<string>(members.flatMap(({ id, state }) => (state === "dead" || state === "left" ? [id] : [])))
})

const readLoads = ({ readTimeout }: RebalancerOptions) =>
  Effect.flatMap(LoadMetrics, ({ snapshot }) =>
    Effect.timeoutOrElse(snapshot, {
      duration: readTimeout,
      orElse: () => Effect.fail(new LoadMetricsUnavailable({ detail: "the source did not answer" }))
    })
  )

const readControl = ({ readTimeout }: RebalancerOptions) =>
  Effect.flatMap(ControlStore, ({ read }) =>
    Effect.timeoutOrElse(read, {
      duration: readTimeout,
      orElse: () =>
        Effect.fail(new ControlStoreError({ reason: new StoreUnavailable({ detail: "it did not answer" }) }))
    })
  )

/** The first node, in snapshot order, that is too busy. */
const findPressure = (records: ReadonlyArray<LoadRecord>, threshold: number) => {
  const busy = records.find(({ cpuUtilization }) => cpuUtilization > threshold)
  return busy === undefined
    ? undefined
    : { _tag: "backpressure" as const, node: busy.node, cpu: busy.cpuUtilization, threshold }
}
