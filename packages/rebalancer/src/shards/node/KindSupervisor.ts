/**
 * The probes and the orderly stop of `ShardCluster.layer` and `runShards`. Other kinds run without it, so no promise
 * may depend on it.
 */
import { Context, type Duration, type Effect, type Scope } from "effect"

import type { ShardsService } from "../model/ShardsService.ts"

/** A kind that has joined its cluster. */
export interface JoinedKind {
  readonly shards: ShardsService
  /** Whether this process is draining or stopping. */
  readonly isWithdrawing: () => boolean
}

/** Follows the kinds of one process from their start to their stop. */
export class KindSupervisor extends Context.Service<
  KindSupervisor,
  {
    /** The default of a kind's `interval`. */
    readonly interval: Duration.Duration
    /** Counts a new kind, which is unready at first. */
    readonly admit: Effect.Effect<
      {
        readonly joined: (kind: JoinedKind) => Effect.Effect<void, never, Scope.Scope>
        readonly beforeLeaving: Effect.Effect<void>
      },
      never,
      Scope.Scope
    >
  }
>()("@coterie/rebalancer/shards/KindSupervisor") {}
