/** Decides one sweep over a `Placement`: check the gate, read who owns what, plan. It changes nothing in the cluster. */
import { logSeldom } from "@coterie/membership/logSeldom"
import { Effect } from "effect"

import type { Planner } from "../Planner.ts"
import { type ClusterSnapshot, mustBeEmptied } from "../planner/core/snapshot.ts"
import { findBusyNode, withinLimits } from "./core/sweepLimits.ts"
import type { ElectionGate } from "./ElectionGate.ts"
import type { PlannedMove } from "./MigrationDispatcher.ts"
import { Placement, PlacementUnavailable } from "./Placement.ts"
import { loopMetrics, reportPlan } from "./rebalancerMetrics.ts"
import type { RebalancerOptions } from "./RebalancerOptions.ts"
import {
  checkGate,
  runPlanner,
  truncateDetail,
  countFailure,
  skip,
  type SweepOutcome,
  unplannable
} from "./sweepSteps.ts"

/** The services that a decision over a placement is made from. */
export type PlacementInputs = ElectionGate | Placement | Planner

/** A sweep looks for at least this many homes beyond its plan, because some copies may have none. */
const evacuationsMin = 2000

/** Decides one sweep, counting the moves in progress as done. */
export const decidePlacement = Effect.fn("Rebalancer.decide")(function* (
  options: RebalancerOptions,
  underWay: ReadonlyArray<PlannedMove>
): Effect.fn.Return<SweepOutcome, never, PlacementInputs> {
  const electing = yield* checkGate(options)
  if (electing !== undefined) return skip(electing)

  const read = yield* Effect.result(readPlacement(options))
  if (read._tag === "Failure") {
    const detail = truncateDetail(read.failure.message)
    yield* countFailure("metrics_snapshot", "No placement for this sweep", detail)
    return skip({ _tag: "metricsUnavailable", detail })
  }
  const pending = underWay.map(({ shard, source, target }) => ({ shard, from: source, to: target }))
  // Each step reads all shards. Timers run between the steps, so that a large cluster does not cost the lease.
  yield* Effect.yieldNow
  const decided = yield* runPlanner(
    {
      ...read.success,
      pending: [...(read.success.pending ?? []), ...pending]
    },
    Math.max(evacuationsMin, options.maxMovesPending)
  )
  if (decided === undefined) return unplannable
  yield* Effect.yieldNow
  yield* reportPlan(decided)
  const moves = decided.plan.moves.flatMap((move): ReadonlyArray<PlannedMove> => {
    const { from, kind, shard, to } = move
    // Only the first wave starts; later sweeps plan the rest again. A shard without an owner has no source to move from.
    if (from === undefined || ("wave" in move && move.wave !== 0)) return []
    return [{ shard, source: from, target: to, group: shard, kind }]
  })
  if (moves.length === 0) return { ...skip(decided.plan.rest ?? { _tag: "nothingToMove" }), decided }
  yield* Effect.yieldNow
  return { ...(yield* limit(moves, decided.snapshot, options)), decided }
})

/** A busy node holds back every move but those that empty a node. */
const limit = Effect.fnUntraced(function* (
  planned: ReadonlyArray<PlannedMove>,
  snapshot: ClusterSnapshot,
  options: RebalancerOptions
): Effect.fn.Return<SweepOutcome, never, Placement> {
  const busy = yield* findPressure(snapshot, options.backpressureCpu)
  const leaving = new Set(
    snapshot.nodes.flatMap(({ condition, id }) => (mustBeEmptied(condition) ? [id] : []))
  )
  const allowed = busy === undefined ? planned : planned.filter(({ source }) => leaving.has(source))
  if (busy !== undefined && allowed.length === 0) {
    yield* loopMetrics.failed("backpressure")
    return skip({ _tag: "backpressure", ...busy })
  }
  const moves = withinLimits(allowed, options)
  return moves.length > 0
    ? { action: { _tag: "Dispatched", moves } }
    : skip({ _tag: "nothingToMove", detail: "maxMovesTotal or maxMovesPerGroup is 0" })
})

const findPressure = Effect.fnUntraced(function* (snapshot: ClusterSnapshot, threshold: number) {
  if (threshold === Infinity) return undefined
  if (snapshot.dimensions.includes("cpu") && (yield* Placement).isCpuRelative !== true)
    return findBusyNode(snapshot, threshold)
  yield* Effect.logWarning(
    "Rebalancer.layerPlacement cannot apply backpressureCpu: the placement has no dimension cpu that tells how busy a node is. layerValkey has its own backpressureCpu"
  ).pipe(logSeldom("backpressureCpu without cpu"))
  return undefined
})

const readPlacement = ({ readTimeout }: RebalancerOptions) =>
  Effect.flatMap(Placement, ({ read }) =>
    Effect.timeoutOrElse(read, {
      duration: readTimeout,
      orElse: () => Effect.fail(new PlacementUnavailable({ detail: "the source did not answer" }))
    })
  )
