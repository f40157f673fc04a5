/** Plans beside the sweeps, such as those that operators ask for. */
import {
  type ClusterSnapshot,
  type ExplainedPlan,
  PlacementUnavailable,
  type Plan,
  Planner,
  type PlannerOptionsInput
} from "@coterie/rebalancer"
import { Context, Effect, Layer } from "effect"

/** The built-in planner, until the scope closes. It plans large snapshots in its worker thread: on this one they would hold up the lease's renewals. */
export const makeExplainingPlanner = Effect.fnUntraced(function* (options: PlannerOptionsInput = {}) {
  const planner = Context.get(yield* Layer.build(Planner.layer(options)), Planner)
  return (snapshot: ClusterSnapshot): Effect.Effect<ExplainedPlan, PlacementUnavailable> =>
    planner.plan(snapshot).pipe(
      Effect.mapError(({ message }) => new PlacementUnavailable({ detail: message })),
      Effect.filterOrElse(isExplained, () => Effect.die("a plan without figures"))
    )
})

const isExplained = (plan: Plan): plan is ExplainedPlan => "balance" in plan
