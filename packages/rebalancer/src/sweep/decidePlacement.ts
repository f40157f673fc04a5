/** Decides one sweep over a `Placement`: check the gate, read who owns what, plan. It changes nothing in the cluster. */
import { Effect } from "effect"

import type { ElectionGate } from "../ElectionGate.ts"
import type { PlannedMove } from "../MigrationDispatcher.ts"
import { Placement, PlacementUnavailable } from "../Placement.ts"
import type { Planner } from "../Planner.ts"
import type { RebalancerOptions } from "../RebalancerOptions.ts"
import { reportPlan } from "./rebalancerMetrics.ts"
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

/** Decides one sweep, counting the moves under way as done. The planner limits how much moves at a time. */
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
  const decided = yield* runPlanner({
    ...read.success,
    pending: [...(read.success.pending ?? []), ...pending]
  })
  if (decided === undefined) return unplannable
  yield* reportPlan(decided)
  const moves = decided.plan.moves.flatMap((move): ReadonlyArray<PlannedMove> => {
    const { from, kind, shard, to } = move
    // Only the first wave starts; later sweeps plan the rest again. A shard without an owner has no source to move from.
    if (from === undefined || ("wave" in move && move.wave !== 0)) return []
    return [{ shard, source: from, target: to, group: shard, kind }]
  })
  return moves.length > 0
    ? { action: { _tag: "Dispatched", moves }, decided }
    : { ...skip(decided.plan.rest ?? { _tag: "nothingToMove" }), decided }
})

const readPlacement = ({ readTimeout }: RebalancerOptions) =>
  Effect.flatMap(Placement, ({ read }) =>
    Effect.timeoutOrElse(read, {
      duration: readTimeout,
      orElse: () => Effect.fail(new PlacementUnavailable({ detail: "the source did not answer" }))
    })
  )
