/** The plans that operators ask for, outside the sweeps. */
import {
  type ClusterSnapshot,
  type ExplainedPlan,
  PlacementUnavailable,
  type Plan,
  Planner,
  type PlannerOptionsInput,
  whatIf
} from "@coterie/rebalancer"
import { Context, Effect, Layer } from "effect"

import { AssumptionUnreadable } from "../../../api/problems.ts"
import { readEdits } from "../core/clusterEdit.ts"

/**
 * The built-in planner, until the scope closes. It plans large snapshots in its worker thread: on this one they would
 * hold up the lease's renewals.
 */
export const makeExplainingPlanner = Effect.fnUntraced(function* (options: PlannerOptionsInput = {}) {
  const planner = Context.get(yield* Layer.build(Planner.layer(options)), Planner)
  return (snapshot: ClusterSnapshot): Effect.Effect<ExplainedPlan, PlacementUnavailable> =>
    planner.plan(snapshot).pipe(
      Effect.mapError(({ message }) => new PlacementUnavailable({ detail: message })),
      Effect.filterOrElse(isExplained, () => Effect.die("a plan without figures"))
    )
})

const isExplained = (plan: Plan): plan is ExplainedPlan => "balance" in plan

/**
 * Plans for the cluster that assumptions such as `add 2 nodes` describe. It takes a new planner, because a planner
 * remembers its snapshots.
 */
export const planIf = Effect.fnUntraced(function* (
  real: ClusterSnapshot,
  assumptions: ReadonlyArray<string>,
  options?: PlannerOptionsInput
) {
  const edit = readEdits(
    assumptions,
    real.nodes.map(({ id }) => id)
  )
  if ("text" in edit) {
    const { expected, text } = edit
    const detail = `"${text}" cannot be read; expected ${expected}`
    return yield* new AssumptionUnreadable({ detail, text, part: text, at: 0, expected })
  }
  const snapshot = whatIf(real, edit)
  const plan = yield* (yield* makeExplainingPlanner(options))(snapshot)
  return { id: plan.id, plan, snapshot }
}, Effect.scoped)
