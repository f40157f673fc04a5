/**
 * Work that runs in exactly one process. There is a fixed number of shards, and each is owned by one process of the
 * cluster.
 *
 * `run` starts in a process once it owns a shard, and is interrupted before another process gets the shard. Keys such
 * as `room-17` are hashed to shards. Every process knows the owner of each key, and can call it.
 */
import type { Election } from "@coterie/election"
import type { Membership, PeerCalls } from "@coterie/membership"
import { Context, Deferred, Effect, Layer, Option, type Schema } from "effect"

import type { WorkNeeds } from "./shards/host/shardWork.ts"
import type { ShardRead, ShardReadFailed, ShardReadOptions } from "./shards/model/ShardRead.ts"
import type { ShardsService } from "./shards/model/ShardsService.ts"
import { makeClusterShards } from "./shards/node/clusterShards.ts"
import { deferredShards, type FullShards } from "./shards/node/deferredShards.ts"
import type { ShardsOptionsInput, StatefulShardsOptions } from "./shards/node/layerOptions.ts"
import { type LocalShardsOptions, makeLocalShards } from "./shards/node/localShards.ts"
import type { CodeNeeds, ShardCode } from "./shards/standbys/hostWork.ts"

/**
 * Gives this process's view of the shards of one name. Prefer `ShardKind`: a context holds only one `Shards`, so with
 * two kinds in it, every call goes to the same kind.
 *
 * `run` and `state` get the `Shards` that is provided to their layer, or else their own.
 */
export class Shards extends Context.Service<Shards, ShardsService>()("@coterie/rebalancer/Shards") {
  /**
   * Runs shards together with all other processes of the cluster that have a layer of this name. An invalid option is a
   * defect (`OptionInvalid`).
   */
  static readonly layer: {
    <State, R = never, R2 = never>(
      options: StatefulShardsOptions<State, R, R2>
    ): Layer.Layer<Shards, never, Exclude<CodeNeeds<R, R2>, Shards> | Cluster>
    <R = never>(options: ShardsOptionsInput<R>): Layer.Layer<Shards, never, Exclude<WorkNeeds<R>, Shards> | Cluster>
  } = <State, R, R2>(options: ShardsOptionsInput<R> | StatefulShardsOptions<State, R, R2>) =>
    layerOf(options, makeClusterShards(options))

  /**
   * Owns all shards at once, in this process alone: for tests and development. An invalid option is a defect
   * (`OptionInvalid`).
   */
  static readonly layerLocal: {
    <State, R = never, R2 = never>(
      options: Pick<StatefulShardsOptions<State, R, R2>, "name" | "shards" | "state" | "run">
    ): Layer.Layer<Shards, never, Exclude<CodeNeeds<R, R2>, Shards>>
    <R = never>(options: LocalShardsOptions<R>): Layer.Layer<Shards, never, Exclude<WorkNeeds<R>, Shards>>
  } = <State, R, R2>(options: Omit<LocalShardsOptions<R>, "run"> & ShardCode<State, R, R2>) =>
    layerOf(options, makeLocalShards(options))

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

/** A `Shards` in the context stays, because programs provide one kind to another in order to call it. */
const layerOf = <R>(
  options: { readonly name: string; readonly shards: number },
  start: Effect.Effect<{ readonly shards: FullShards }, never, R>
) =>
  Layer.effect(
    Shards,
    Effect.gen(function* () {
      const built = yield* Deferred.make<FullShards>()
      const forWork = Option.getOrElse(yield* Effect.serviceOption(Shards), () => deferredShards(options, built))
      return yield* start.pipe(
        Effect.provideService(Shards, forWork),
        Effect.map(({ shards }) => shards),
        Effect.onExit((exit) => Deferred.done(built, exit))
      )
    })
  )
