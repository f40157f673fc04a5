/** The planner takes the owners and loads of the shards, and finds the moves that are worth making. */
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { checkOptions } from "@coterie/membership/internal/options"
import { Context, Effect, Layer, Schema, Semaphore } from "effect"

import type { ExplainedPlan, Plan } from "./planner/core/model/plan.ts"
import { type PlannerSettings, withDefaults } from "./planner/core/model/settings.ts"
import { type ClusterSnapshot, findSnapshotFault } from "./planner/core/model/snapshot.ts"
import { type PlanShardsSettings, planShards as planValid } from "./planner/core/planShards.ts"
import { type Memory, planRound } from "./planner/core/steadyPlanner.ts"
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
     * Plans from this snapshot. Nodes that are dead, removed or draining are emptied first and get nothing, whichever
     * planner decides the rest. Fails with `SnapshotInvalid`.
     */
    plan(snapshot: ClusterSnapshot): Effect.Effect<Plan, SnapshotInvalid>
  }
>()("@coterie/rebalancer/Planner") {
  /**
   * The recommended planner. It balances each kind of load separately, respects constraints, moves little, and explains
   * every move and every node that stays hot. A plan that takes more than a moment is made in a worker thread.
   *
   * It averages the readings so that noise causes no moves, so use one planner per cluster and give it one snapshot per
   * round. A value outside its range is a defect (`OptionInvalid`): decode untrusted options with `PlannerOptions`.
   */
  static readonly layer = (options: PlannerOptionsInput = {}): Layer.Layer<Planner> =>
    Layer.effect(Planner, Effect.flatMap(checkOptions("Planner", PlannerOptions, options), makePlanner))
}

/** A search of some tens of milliseconds. Most small clusters need far less, and so never start a thread. */
const effortHere = 1e6

/** `effort` bounds only the search. The other phases grow with the copies and the nodes. */
const isSmall = ({ nodes, shards }: ClusterSnapshot): boolean => shards.replicas.length < 10_000 && nodes.length <= 100

/** The planner of choice, until the scope closes. It never keeps this thread for long, because leases are renewed here. */
export const makePlanner = Effect.fnUntraced(function* (changes: Partial<PlannerSettings>) {
  const settings = withDefaults(changes)
  const planInThread = yield* makePlannerThread
  const planning = yield* Semaphore.make(1)
  let memory: Memory | undefined
  const planBriefly = (snapshot: ClusterSnapshot) =>
    planRound(snapshot, { ...settings, effort: Math.min(effortHere, settings.effort) }, structuredClone(memory))
  const plan = Effect.fn("Planner.plan")(function* (snapshot: ClusterSnapshot) {
    yield* checked(snapshot)
    const brief = isSmall(snapshot) ? planBriefly(snapshot) : undefined
    const round =
      brief?.isExhausted === false
        ? brief
        : yield* planInThread(snapshot, settings, memory).pipe(
            Effect.catch((error) =>
              // A rough plan is better than none: the cluster may be waiting to have a dead node emptied.
              Effect.logWarning("Planning without a thread of its own", error).pipe(
                logSeldom("no planner thread"),
                Effect.map(() => brief ?? planBriefly(snapshot))
              )
            )
          )
    if (snapshot.isTentative !== true) memory = round.memory
    return round.plan
  }, Semaphore.withPermit(planning))
  return Planner.of({ plan })
})

/**
 * Plans from one snapshot, on this thread, and remembers nothing of earlier plans. Equal snapshots and settings give
 * equal plans on every machine. Throws `SnapshotInvalid`, or a `RangeError` for a setting that is not valid.
 */
export const planShards = (snapshot: ClusterSnapshot, settings?: PlanShardsSettings): ExplainedPlan => {
  const detail = findSnapshotFault(snapshot)
  if (detail !== undefined) throw new SnapshotInvalid({ detail })
  return planValid(snapshot, settings)
}

const checked = (snapshot: ClusterSnapshot): Effect.Effect<ClusterSnapshot, SnapshotInvalid> =>
  Effect.suspend(() => {
    const detail = findSnapshotFault(snapshot)
    return detail === undefined ? Effect.succeed(snapshot) : Effect.fail(new SnapshotInvalid({ detail }))
  })
