/** The planner port. Given the owners and loads of the shards, it finds the moves that are worth making. */
import { logSeldom } from "@coterie/membership/logSeldom"
import { Context, Effect, Layer, Schema } from "effect"

import type { LoadPlanOptions } from "./compat/nodedb/core/loadPlan.ts"
import { planSnapshot } from "./compat/nodedb/core/planSnapshot.ts"
import { emptyFirst } from "./planner/core/emptyFirst.ts"
import type { Plan } from "./planner/core/plan.ts"
import type { PlannerSettings } from "./planner/core/settings.ts"
import { type ClusterSnapshot, findSnapshotFault } from "./planner/core/snapshot.ts"
import { makeSteadyPlanner } from "./planner/core/steadyPlanner.ts"
import { PlannerOptions, type PlannerOptionsInput } from "./planner/PlannerOptions.ts"
import { makePlannerThread } from "./planner/PlannerThread.ts"

/** The snapshot contradicts itself; the message says where and what would be right. */
export class SnapshotInvalid extends Schema.TaggedError<SnapshotInvalid>()("SnapshotInvalid", {
  detail: Schema.String
}) {
  override get message(): string {
    return `the snapshot is not valid: ${this.detail}`
  }
}

/** Decides which shards should move. */
export class Planner extends Context.Service<
  Planner,
  {
    /**
     * Plans from this snapshot. Nodes that are dead, removed or draining are emptied first and get nothing, whichever planner decides the
     * rest. Fails with `SnapshotInvalid`.
     */
    plan(snapshot: ClusterSnapshot): Effect.Effect<Plan, SnapshotInvalid>
  }
>()("@coterie/rebalancer/Planner") {
  /**
   * The recommended planner. It balances each kind of load separately, respects constraints, moves little, and explains every move and
   * every node that stays hot. From 10,000 shards on, it plans in a worker thread.
   *
   * It averages the readings so that noise causes no moves, so use one planner per cluster and give it one snapshot per round. A value
   * outside its range is a defect: decode untrusted options with `PlannerOptions`.
   */
  static readonly layer = (options: PlannerOptionsInput = {}): Layer.Layer<Planner> =>
    Layer.effect(
      Planner,
      Effect.suspend(() => makePlanner(PlannerOptions.make(options)))
    )

  /** The rule of the `nodedbCompat` policy. It compares one score per node, and does not check whether a move is an improvement. */
  static readonly layerNodedbCompat = (options: Omit<LoadPlanOptions, "weights">): Layer.Layer<Planner> =>
    Layer.succeed(Planner, {
      plan: (snapshot) =>
        Effect.map(checked(snapshot), () => emptyFirst(snapshot, planSnapshot(snapshot, options)))
    })
}

/** Up to here a plan takes some milliseconds: less than the way to a thread and back is worth. */
const shardsPlannedHere = 10_000

/** The planner of choice, until the scope closes. */
export const makePlanner = Effect.fnUntraced(function* (settings: Partial<PlannerSettings>) {
  const planHere = makeSteadyPlanner(settings)
  const planInThread = yield* makePlannerThread(settings)
  return Planner.of({
    plan: Effect.fn("Planner.plan")(function* (snapshot: ClusterSnapshot) {
      yield* checked(snapshot)
      if (snapshot.shards.count < shardsPlannedHere) return planHere(snapshot)
      return yield* planInThread(snapshot).pipe(
        // A slow plan is better than none: the cluster may be waiting to have a dead node emptied.
        Effect.catch((error) =>
          Effect.as(
            Effect.logWarning("Planning without a thread of its own", error).pipe(
              logSeldom("no planner thread")
            ),
            planHere(snapshot)
          )
        )
      )
    })
  })
})

const checked = (snapshot: ClusterSnapshot): Effect.Effect<ClusterSnapshot, SnapshotInvalid> =>
  Effect.suspend(() => {
    const detail = findSnapshotFault(snapshot)
    return detail === undefined ? Effect.succeed(snapshot) : Effect.fail(new SnapshotInvalid({ detail }))
  })
