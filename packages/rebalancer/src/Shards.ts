/**
 * Work that runs in exactly one process. There is a fixed number of shards, and each is owned by one process of the
 * cluster.
 *
 * `run` starts in a process once it owns a shard, and is interrupted before another process gets the shard. Keys such
 * as `room-17` are hashed to shards. Every process knows the owner of each key, and can call it.
 */
import type { Election } from "@coterie/election"
import type { Membership, PeerCalls } from "@coterie/membership"
import { Context, Effect, Layer, type Schema } from "effect"

import { makeClusterShards } from "./shards/clusterShards.ts"
import type { WorkNeeds } from "./shards/host/shardWork.ts"
import { type LocalShardsOptions, makeLocalShards } from "./shards/localShards.ts"
import type { ShardsOptionsInput, StatefulShardsOptions } from "./shards/ShardsOptions.ts"
import type { ShardsService } from "./shards/ShardsService.ts"
import type { CodeNeeds, ShardCode } from "./shards/standbys/hostWork.ts"
import type { ShardRead, ShardReadFailed, ShardReadOptions } from "./shards/standbys/ShardRead.ts"

/** Gives this process's view of the shards of one name. */
export class Shards extends Context.Service<Shards, ShardsService>()("@coterie/rebalancer/Shards") {
  /**
   * Runs shards together with all other processes of the cluster that have a layer of this name. An invalid option is a
   * defect (`OptionInvalid`).
   */
  static readonly layer: {
    <State, R = never, R2 = never>(
      options: StatefulShardsOptions<State, R, R2>
    ): Layer.Layer<Shards, never, CodeNeeds<R, R2> | Cluster>
    <R = never>(options: ShardsOptionsInput<R>): Layer.Layer<Shards, never, WorkNeeds<R> | Cluster>
  } = <State, R, R2>(options: ShardsOptionsInput<R> | StatefulShardsOptions<State, R, R2>) =>
    Layer.effect(
      Shards,
      Effect.map(makeClusterShards(options), ({ shards }) => shards)
    )

  /**
   * Owns all shards at once, in this process alone: for tests and development. An invalid option is a defect
   * (`OptionInvalid`).
   */
  static readonly layerLocal: {
    <State, R = never, R2 = never>(
      options: Pick<StatefulShardsOptions<State, R, R2>, "name" | "shards" | "state" | "run">
    ): Layer.Layer<Shards, never, CodeNeeds<R, R2>>
    <R = never>(options: LocalShardsOptions<R>): Layer.Layer<Shards, never, WorkNeeds<R>>
  } = <State, R, R2>(options: Omit<LocalShardsOptions<R>, "run"> & ShardCode<State, R, R2>) =>
    Layer.effect(Shards, makeLocalShards(options))

  /**
   * Reads from the nearest copy of a key's shard that is fresh enough for the level. `read` of the option `state`
   * produces the result, whose type is not checked. Fails with `ShardReadFailed`, and is always safe to repeat.
   */
  static readonly read = <Answer = Schema.Json>(
    key: string,
    question: unknown,
    options?: ShardReadOptions
  ): Effect.Effect<ShardRead<Answer>, ShardReadFailed, Shards> => {
    const reading = Shards.use(
      (shards) => shards.read?.(key, question, options) ?? Effect.die(new Error("this layer of Shards has no read"))
    )
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The type of answers is the user's promise.
    return reading as Effect.Effect<ShardRead<Answer>, ShardReadFailed, Shards>
  }
}

type Cluster = Election | Membership | PeerCalls
