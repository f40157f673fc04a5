/**
 * The port to the shards that a user's feature reads and moves: where they are, where they should be, and how far their
 * moves have come.
 */
import type { Finding } from "@coterie/election"
import type { ClusterSnapshot, DecidedPlan, PlacementUnavailable } from "@coterie/rebalancer"
import { Context, type Effect } from "effect"

import type { Balancer } from "../Balancer.ts"

/** What the agents' leader knows about the moves. */
export interface BalanceProgress {
  readonly mode: "advise" | "act"
  /** Moves in its last plan; absent before the first, and while it cannot plan. */
  readonly wanted?: number | undefined
  /** What keeps shards from being planned or moved. */
  readonly findings: ReadonlyArray<Finding>
}

/** Balances the shards: automatically on the agents' leader, and when an operator asks. */
export class ShardBalance extends Context.Service<
  ShardBalance,
  Pick<Balancer, "apply" | "runs" | "settings"> & {
    /** The placement now, with drained nodes marked as `draining`. */
    readonly read: Effect.Effect<ClusterSnapshot, PlacementUnavailable>
    /** Reads and plans. `apply` takes the `id`. */
    readonly plan: Effect.Effect<DecidedPlan & { readonly id: string }, PlacementUnavailable>
    /** Undefined while no agent leads, or the leader does not answer. */
    readonly progress: Effect.Effect<BalanceProgress | undefined>
    /** Says so while a pause holds back the moves of mode `act`. */
    readonly pause: Effect.Effect<string | undefined>
  }
>()("@coterie/node-agent/features/rebalancer/shards/ShardBalance") {}
