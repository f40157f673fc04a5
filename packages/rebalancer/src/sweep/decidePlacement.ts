/** One sweep over any `Placement`: ask the gate, read who owns what, plan. It changes nothing in the cluster. */
import { Effect } from "effect"

import type { ElectionGate } from "../ElectionGate.ts"
import type { PlannedMove } from "../MigrationDispatcher.ts"
import { Placement, PlacementUnavailable } from "../Placement.ts"
import type { Planner } from "../Planner.ts"
import type { RebalancerOptions } from "../RebalancerOptions.ts"
import {
  askGate,
  askPlanner,
  brief,
  countFailure,
  skip,
  type SweepOutcome,
  unplannable
} from "./decideSweep.ts"
import { reportPlan } from "./rebalancerMetrics.ts"

/** The services that a decision over a placement is made from. */
export type PlacementInputs = ElectionGate | Placement | Planner

/** Decides one sweep, with the moves that are under way as if they were done. The planner limits how much moves at a time. */
export const decidePlacement = Effect.fn("Rebalancer.decide")(function* (
  options: RebalancerOptions,
  underWay: ReadonlyArray<PlannedMove>
): Effect.fn.Return<SweepOutcome, never, PlacementInputs> {
  const electing = yield* askGate(options)
  if (electing !== undefined) return skip(electing)

  const read = yield* Effect.result(readPlacement(options))
  if (read._tag === "Failure") {
    const detail = brief(read.failure.message)
    yield* countFailure("metrics_snapshot", "No placement for this sweep", detail)
    return skip({ _tag: "metricsUnavailable", detail })
  }
  const pending = underWay.map(({ shard, source, target }) => ({ shard, from: source, to: target }))
  const decided = yield* askPlanner({
    ...read.success,
    pending: [...(read.success.pending ?? []), ...pending]
  })
  if (decided === undefined) return unplannable
  yield* reportPlan(decided)
  const moves = decided.plan.moves.flatMap((move): ReadonlyArray<PlannedMove> => {
    const { from, kind, shard, to } = move
    // The next waves are planned anew, from what this one leads to. A shard that nobody owns has nobody to give it.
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
