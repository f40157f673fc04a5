/**
 * Work that runs in exactly one process: a fixed number of shards, each owned by one process of the cluster, and who owns which.
 *
 * `run` starts in a process once it owns a shard, and is interrupted before anybody else gets it. Keys such as `room-17` are spread over the
 * shards; every process knows who owns a key, and asks there.
 */
import type { Election } from "@coterie/election"
import type { Membership, PeerCalls } from "@coterie/membership"
import { Context, Effect, Layer } from "effect"

import { makeClusterShards } from "./shards/clusterShards.ts"
import { type LocalShardsOptions, makeLocalShards } from "./shards/localShards.ts"
import type { WorkNeeds } from "./shards/shardWork.ts"
import type { ShardsOptionsInput } from "./ShardsOptions.ts"
import type { ShardsService } from "./ShardsService.ts"

/** The shards of one name, as this process sees them. */
export class Shards extends Context.Service<Shards, ShardsService>()("@coterie/rebalancer/Shards") {
  /**
   * Runs shards together with all other processes of the cluster that have a layer of this name. A wrong option is a defect, `OptionInvalid`.
   */
  static readonly layer = <R = never>(
    options: ShardsOptionsInput<R>
  ): Layer.Layer<Shards, never, WorkNeeds<R> | Election | Membership | PeerCalls> =>
    Layer.effect(
      Shards,
      Effect.map(makeClusterShards(options), ({ shards }) => shards)
    )

  /** Owns all shards at once, in this process alone: for tests and development. A wrong option is a defect, `OptionInvalid`. */
  static readonly layerLocal = <R = never>(
    options: LocalShardsOptions<R>
  ): Layer.Layer<Shards, never, WorkNeeds<R>> => Layer.effect(Shards, makeLocalShards(options))
}
