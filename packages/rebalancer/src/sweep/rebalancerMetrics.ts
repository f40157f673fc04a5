/** The rebalancer's metrics: the four of its loop, and the outcomes of moves. */
import { type LoopMetrics, makeLoopMetrics } from "@coterie/membership"
import { Duration, Effect, Metric } from "effect"

import type { DecidedPlan } from "../planner/core/explain/explain.ts"
import { mustBeEmptied } from "../planner/core/model/snapshot.ts"
import type { PlannedMove, ReplicaChange } from "./MigrationDispatcher.ts"
import type { SkipReason } from "./SweepDecision.ts"

/** Errors that the loop counts; a sweep held back by a busy node counts as one. */
export type RebalancerErrorKind = "backpressure" | "defect" | "dispatch" | "metrics_snapshot" | "planner"

export const loopMetrics: LoopMetrics<RebalancerErrorKind> = makeLoopMetrics("rebalancer_loop")

const noMoves = Metric.counter("rebalancer_no_move_total", {
  description: "Sweeps that moved nothing, by reason.",
  incremental: true
})
const moves = Metric.counter("rebalancer_moves_total", {
  description: "Moves that ended, by kind and outcome: completed, failed, refused, or withdrawn (no longer wanted).",
  incremental: true
})
const fullest = Metric.gauge("rebalancer_max_over_fair", {
  description: "The fullest node's load divided by its fair share, by dimension; 1 is exactly fair."
})
const lowerBound = Metric.gauge("rebalancer_lower_bound", {
  description: "The lowest rebalancer_max_over_fair that any placement could reach, by dimension."
})
const gap = Metric.gauge("rebalancer_gap", {
  description: "The fraction by which the fullest node exceeds the lower bound, by dimension."
})
const plannedMoves = Metric.gauge("rebalancer_planned_moves", {
  description: "Moves in the latest plan; 0 when no move is worth its cost."
})
const unplaced = Metric.gauge("rebalancer_drain_remaining", {
  description: "Copies of shards on nodes that are draining, dead or removed."
})
const stranded = Metric.gauge("rebalancer_stranded_shards", {
  description: "Copies of shards that have to move, and that no node may or can take."
})
const frozen = Metric.gauge("rebalancer_frozen_nodes", {
  description:
    "Nodes that neither give nor take shards, by reason: joining, suspect, or unreadable (a load is not a number)."
})
const backoffs = Metric.gauge("rebalancer_backoffs", {
  description: "Nodes and shards that the loop plans around because their steps keep failing, by kind."
})
const repeated = Metric.counter("rebalancer_repeated_moves_total", {
  description:
    "Moves of shards that had moved less than an hour before; growth means that load is being passed around.",
  incremental: true
})
const planning = Metric.histogram("rebalancer_plan_seconds", {
  description: "How long the planner took, by plan.",
  boundaries: Metric.boundariesFromIterable([0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10])
})
const pendingMoves = Metric.gauge("rebalancer_pending_moves", {
  description: "Dispatched moves that have not ended."
})

/** Sets the gauges from a plan: how even the load is, how even it could be, and which shards and nodes need attention. */
export const reportPlan: (decided: DecidedPlan) => Effect.Effect<void> = Effect.fnUntraced(function* ({
  plan,
  snapshot
}) {
  const { nodes, shards } = snapshot
  yield* Metric.update(plannedMoves, plan.moves.length)
  const closing = nodes.map(({ condition }) => mustBeEmptied(condition))
  yield* Metric.update(unplaced, shards.replicas.filter((node) => closing[node] === true).length)
  for (const condition of ["joining", "suspect"] as const) {
    const count = nodes.filter((node) => node.condition === condition).length
    yield* Metric.update(Metric.withAttributes(frozen, { reason: condition }), count)
  }
  for (const kind of ["nodes", "shards"] as const)
    yield* Metric.update(Metric.withAttributes(backoffs, { kind }), snapshot.backoff?.[kind].length ?? 0)
  if (!("balance" in plan)) return
  yield* Metric.update(Metric.withAttributes(frozen, { reason: "unreadable" }), plan.unreadable.length)
  yield* Metric.update(stranded, plan.stranded.length)
  for (const { before, bound, dimension } of plan.balance) {
    const attributes = { dim: dimension }
    yield* Metric.update(Metric.withAttributes(fullest, attributes), before)
    yield* Metric.update(Metric.withAttributes(lowerBound, attributes), bound)
    yield* Metric.update(Metric.withAttributes(gap, attributes), bound > 0 ? before / bound - 1 : 0)
  }
})

/** Reports how long a plan took. */
export const reportPlanning = (took: Duration.Duration): Effect.Effect<void> =>
  Metric.update(planning, Duration.toSeconds(took))

export const countNoMove = (reason: SkipReason["_tag"]): Effect.Effect<void> =>
  Metric.update(Metric.withAttributes(noMoves, { reason }), 1)

/**
 * Counts moves that ended; `refused` never started because too many were in progress, `withdrawn` because they were no
 * longer wanted.
 */
export const countMoves = (
  outcome: "completed" | "failed" | "refused" | "withdrawn",
  ended: ReadonlyArray<PlannedMove | ReplicaChange>
): Effect.Effect<void> =>
  Effect.forEach(
    Map.groupBy(ended, ({ kind = "leader" }) => kind),
    ([kind, those]) => Metric.update(Metric.withAttributes(moves, { kind, outcome }), those.length),
    { discard: true }
  )

/** Counts moves of shards that had moved a short time before. */
export const countRepeatedMoves = (count: number): Effect.Effect<void> => Metric.update(repeated, count)

/** Reports how many moves are in progress. */
export const reportPendingMoves = (pending: number): Effect.Effect<void> => Metric.update(pendingMoves, pending)
