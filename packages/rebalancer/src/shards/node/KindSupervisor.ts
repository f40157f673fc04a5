/** What `ShardCluster.layer` and `runShards` do for their kinds of shards. Kinds on any other election run without it. */
import { Context, type Duration, type Effect, type Scope } from "effect"

import type { ShardsOptions } from "../model/ShardsOptions.ts"
import type { ShardsService } from "../model/ShardsService.ts"

/** The options that say how many shards a kind has. */
export type ShardCount = Pick<ShardsOptions, "name" | "shards" | "previousShards">

/** A kind that has joined its cluster. */
export interface JoinedKind {
  readonly shards: ShardsService
  /** Returns once a coordinator has placed shards, and has accepted this process's number of them. */
  readonly accepted: Effect.Effect<void>
  /** Whether this process is draining or stopping. */
  readonly isWithdrawing: () => boolean
}

/** Follows the kinds of one process from their start to their stop. */
export class KindSupervisor extends Context.Service<
  KindSupervisor,
  {
    /** The default of a kind's `interval`. */
    readonly interval: Duration.Duration
    /** Returns when the kind may join, and counts it as unready from now on. A wrong number of shards is a defect. */
    admit(kind: ShardCount): Effect.Effect<
      {
        readonly joined: (kind: JoinedKind) => Effect.Effect<void, never, Scope.Scope>
        readonly beforeLeaving: Effect.Effect<void>
      },
      never,
      Scope.Scope
    >
  }
>()("@coterie/rebalancer/shards/KindSupervisor") {}
