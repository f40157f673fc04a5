/** The port to the shards that a user's feature reads and moves: where they are, where they should be, and how far their moves have come. */
import type { ClusterSnapshot, DecidedPlan, PlacementUnavailable } from "@coterie/rebalancer"
import { Context, type Effect, Schema } from "effect"

import type { BalanceRefused } from "../../api/problems.ts"
import type { RebalancerConfig } from "./config.ts"
import type { BalanceRunReport } from "./responses.ts"

/** What the elected agent knows about the moves. */
export const BalanceProgress = Schema.Struct({
  mode: Schema.Literals(["advise", "act"]),
  /** Moves in its last plan; absent before the first, and while it cannot plan. */
  wanted: Schema.optional(Schema.Natural),
  /** What keeps shards from being planned or moved, one sentence each. */
  problems: Schema.Array(Schema.String)
})
/** What the elected agent knows about the moves. */
export type BalanceProgress = typeof BalanceProgress.Type

/** How far an operator's plan has been carried out. */
export type PlanRun = Pick<BalanceRunReport, "failures" | "moved" | "slots" | "state">

/** Balances the shards: by itself on the elected agent, and when an operator asks. */
export class ShardBalance extends Context.Service<
  ShardBalance,
  {
    /** The section `rebalancer` as of the last reload. */
    readonly settings: Effect.Effect<RebalancerConfig["rebalancer"]>
    /** The placement now, with drained nodes marked as `draining`. */
    readonly read: Effect.Effect<ClusterSnapshot, PlacementUnavailable>
    /** Reads and plans. `apply` takes the `id`. */
    readonly plan: Effect.Effect<DecidedPlan & { readonly id: string }, PlacementUnavailable>
    /** Undefined while no agent leads, or the leader does not answer. */
    readonly progress: Effect.Effect<BalanceProgress | undefined>
    /** Says so while a pause holds back the moves of mode `act`. */
    readonly pause: Effect.Effect<string | undefined>
    /** Begins to carry out the last plan, if it has this id. Only for the elected agent. */
    readonly apply: (id: string) => Effect.Effect<PlanRun, BalanceRefused>
    readonly run: Effect.Effect<PlanRun>
    /** Stops the run. Moves that have begun finish. */
    readonly stop: Effect.Effect<PlanRun>
  }
>()("@coterie/node-agent/features/rebalancer/ShardBalance") {}
