/** Who should run which shard: by the planner that the layer was given, or else by one for each space. */
import { reportDefect } from "@coterie/membership/keepRunning"
import { Effect, Option, Scope } from "effect"

import { makePlanner, Planner } from "../../Planner.ts"
import type { Plan } from "../../planner/core/model/plan.ts"
import type { ClusterSnapshot } from "../../planner/core/model/snapshot.ts"
import { planShards } from "../../planner/core/planShards.ts"

/**
 * The coordinator limits how many shards move at once, and a shard moves within milliseconds: plans are whole, and no
 * shard has to rest.
 */
const settings = { maxMoves: Number.POSITIVE_INFINITY, rest: 0 }

export type PlanShardSet = (name: string, snapshot: ClusterSnapshot) => Effect.Effect<Plan>

/** Plans spaces until the scope closes. A planner remembers the loads of one space, so that noise moves nothing. */
export const planShardSets = Effect.gen(function* () {
  const given = Option.getOrUndefined(yield* Effect.serviceOption(Planner))
  const scope = yield* Effect.scope
  const planners = new Map<string, Planner["Service"]>()
  const plannerOf = Effect.fnUntraced(function* (name: string) {
    const planner = given ?? planners.get(name) ?? (yield* Scope.provide(makePlanner(settings), scope))
    planners.set(name, planner)
    return planner
  })
  const plan: PlanShardSet = (name, snapshot) =>
    plannerOf(name).pipe(
      Effect.flatMap((planner) => planner.plan(snapshot)),
      Effect.catchCause((cause) => Effect.as(reportDefect("shard_planner", cause), planShards(snapshot, settings)))
    )
  return plan
})
