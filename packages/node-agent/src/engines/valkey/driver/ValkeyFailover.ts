/** Promotes replicas of a Valkey or Redis Cluster, between the moves of its slots. */
import { Context, type Effect, Schema } from "effect"

import type { Precheck } from "./checkRights.ts"
import type { ValkeyServer } from "./ValkeyCluster.ts"

/** A replica has not taken over. */
export class FailoverFailed extends Schema.TaggedError<FailoverFailed>()("FailoverFailed", {
  /**
   * `blocked` and `denied` (the user lacks `+cluster|failover`): nothing was changed. `timedOut`: the primary held
   * writes back, and keeps its role. `unknown`: the replica stopped answering, and may have taken over.
   */
  kind: Schema.Literals(["blocked", "denied", "timedOut", "unknown"]),
  detail: Schema.String
}) {
  override get message(): string {
    return this.detail
  }
}

/**
 * Fails shards over with a plain `CLUSTER FAILOVER`: the primary holds writes back until the replica has them all, so
 * none is lost.
 */
export class ValkeyFailover extends Context.Service<
  ValkeyFailover,
  {
    /** Whether this process is moving slots. The servers don't show that between two jobs. */
    readonly isMoving: Effect.Effect<boolean>
    /** The move of slots that the servers show, whoever began it. Undefined when there is none. */
    readonly movingSlots: Effect.Effect<string | undefined>
    /** Why no failover may start now: slots are moving, or a primary is unwell. Undefined when one may. */
    readonly obstacle: Effect.Effect<string | undefined>
    /** Runs a failover that the caller sends. It fails while this process moves slots, and no move begins meanwhile. */
    betweenMoves<A, E>(failover: Effect.Effect<A, E>): Effect.Effect<A, E | FailoverFailed>
    /** Whether these servers would allow a failover. It starts none. */
    checkRights(addresses: ReadonlyArray<string>): Effect.Effect<Precheck>
    /**
     * Returns when the replica leads the shard of the primary, after about 8 s at the latest. This process moves no
     * slot meanwhile. The caller must have checked that the replica is in sync, or clients wait for it.
     */
    promote(
      replica: Pick<ValkeyServer, "address" | "id">,
      primary: Pick<ValkeyServer, "address">
    ): Effect.Effect<void, FailoverFailed>
  }
>()("@coterie/rebalancer/engine/valkey/ValkeyFailover") {}
