/**
 * Work that runs in exactly one process, with Effect. A kind of shards, such as rooms or users, has a fixed number of
 * shards, and each is owned by one process of the cluster.
 *
 * A kind is one value. It holds the name, the types of the messages and the layers, and it is the key of its own
 * service. So a program can have many kinds, and a call always reaches the kind that it names.
 */
import type { Election } from "@coterie/election"
import type { Membership, PeerCalls } from "@coterie/membership"
import { refuseUnknown } from "@coterie/membership/internal/options"
import { Context, Effect, type Layer, type Schema, Stream } from "effect"
import type { Rpc } from "effect/rpc"

import type { RunShard, ShardOwn } from "./shards/host/shardWork.ts"
import { checkKindOptions } from "./shards/kinds/checkKindOptions.ts"
import { entityCalls, entityService } from "./shards/kinds/entities/entityClient.ts"
import { type AnyRpcGroup, methodsOf } from "./shards/kinds/entities/methodCodecs.ts"
import type { EntityKindOptions, KindClient, KindEntities } from "./shards/kinds/entities/Methods.ts"
import { kindEntities } from "./shards/kinds/entities/serveEntities.ts"
import { type KindCalls, kindClient, type ShardKindService } from "./shards/kinds/kindClient.ts"
import { type KindHandlers, kindHandlers, kindState } from "./shards/kinds/kindHandlers.ts"
import { type KindLayer, type KindParts, layerOfKinds, partsOf } from "./shards/kinds/kindLayers.ts"
import type { Unchecked } from "./shards/kinds/messageCodec.ts"
import { codecsOf, type Messages, type ShardKindOptions } from "./shards/kinds/Messages.ts"
import { makeLocalShards } from "./shards/memory/localShards.ts"
import { ShardCount } from "./shards/model/KindFacts.ts"
import { ShardsOptions } from "./shards/model/ShardsOptions.ts"
import type { ShardsService } from "./shards/model/ShardsService.ts"
import type { ShardState, StateQuestion } from "./shards/model/ShardState.ts"
import { makeClusterShards } from "./shards/node/clusterShards.ts"
import type { ShardsOptionsInput } from "./shards/node/layerOptions.ts"
import { checkState } from "./shards/standbys/checkState.ts"
import type { ShardCode } from "./shards/standbys/hostWork.ts"
import type { RunWithState } from "./shards/standbys/promote.ts"

/** In the requirements of an effect: the service of the kind with this name. A layer of that kind provides it. */
export interface ShardsOf<Name extends string> {
  readonly "~ShardsOf": Name
}

/** In the requirements of an effect: it must be part of the `run` of the kind with this name. */
export interface RunOf<Name extends string> {
  readonly "~RunOf": Name
}

/** The option `state` of a kind's layers. */
export interface ShardKindState<M extends Messages, State, R = never> extends Omit<ShardState<State, R>, "read"> {
  /** Answers the kind's `read` at any copy, synchronously and without changing the state. */
  read?(state: State, asked: StateQuestion<M["readRequest"]>): M["readReply"]
}

/** Makes a kind's layer. `run` gets its own kind, and the layer needs whatever else `run` and `state` need. */
interface MakeLayer<Name extends string, M extends Messages, Options, Needs> {
  <State, R = never, R2 = never>(
    options: Options & { readonly state: ShardKindState<M, State, R2>; readonly run: RunWithState<State, R> }
  ): KindLayer<ShardsOf<Name>, Exclude<Exclude<R, ShardOwn | RunOf<Name>> | R2, ShardsOf<Name>> | Needs>
  <R = never>(
    options: Options & { readonly run: RunShard<R> }
  ): KindLayer<ShardsOf<Name>, Exclude<R, ShardOwn | RunOf<Name> | ShardsOf<Name>> | Needs>
}

type HostOptions = Omit<ShardsOptionsInput, "name" | "shards" | "run">
type Cluster = Election | Membership | PeerCalls

/** What every kind has. */
interface Kind<Name extends string, M extends Messages, Service>
  extends Context.Key<ShardsOf<Name>, Service>, Pick<Context.Service<ShardsOf<Name>, Service>, "use" | "useSync"> {
  readonly name: Name
  /** The number of shards. */
  readonly shards: number
  /**
   * Runs the shards together with all other processes of the cluster that have this kind. Without `run`, this process
   * owns no shards, but can call their owners. An invalid option is a defect (`OptionInvalid`).
   */
  readonly layer: ((
    options?: HostOptions & { readonly run?: undefined; readonly state?: undefined }
  ) => KindLayer<ShardsOf<Name>, Cluster>) &
    MakeLayer<Name, M, HostOptions, Cluster>
  /** Owns all shards at once, in this process alone: for tests and development. */
  readonly layerLocal: MakeLayer<Name, M, unknown, never>
}

/** One kind of shards. Yield it to get its service, which also has `ready`, `drain` and `ownerOf`. */
export interface ShardKind<Name extends string, M extends Messages>
  extends Kind<Name, M, ShardKindService<M>>, KindCalls<M, ShardsOf<Name>>, KindHandlers<M, RunOf<Name>> {}

/** A kind that was declared with `rpcs`, and runs an entity for each key. Yield it to get its service. */
export interface EntityKind<Name extends string, Rpcs extends Rpc.Any, M extends Messages = Messages>
  extends
    Kind<Name, M, Omit<ShardKindService<M>, "call" | "subscribe"> & KindClient<Rpcs>>,
    Pick<KindCalls<M, ShardsOf<Name>>, "read">,
    KindClient<Rpcs, ShardsOf<Name>>,
    KindEntities<Rpcs, RunOf<Name>> {}

/**
 * Declares kinds of shards.
 *
 * @example
 *   import { ShardKind } from "@coterie/rebalancer"
 *   import { Effect, Schema } from "effect"
 *
 *   const Greeter = ShardKind.make({ name: "greeter", shards: 32, request: Schema.String, reply: Schema.String })
 *   const layer = Greeter.layerLocal({
 *     run: (shard) => Greeter.answer(({ question }) => Effect.succeed(`hello ${question}, from shard ${shard}`))
 *   })
 *   console.log(await Effect.runPromise(Effect.provide(Greeter.call("acme", "Ada"), layer)))
 */
export const ShardKind = {
  /** Declares a kind. Throws `OptionInvalid` if an option is invalid. */
  make,
  /** Names the type of a message without a schema. Nothing checks it at run time. */
  unchecked: <A>(): Unchecked<A> => ({ _tag: "Unchecked" }),
  /**
   * Merges the layers of kinds so that each can call all the others. Provide their other services to the result. When
   * it closes, the kinds can call each other until the last one has handed its shards over.
   */
  merge
} as const

/** `layerLocal` takes them all too, so that a program can swap the two layers. */
const layerOptions = [...Object.keys(ShardsOptions.fields), "run", "state"].filter(
  (name) => name !== "name" && name !== "shards"
)

function make<const Name extends string, Rpcs extends Rpc.Any, ReadRequest = Schema.Json, ReadReply = Schema.Json>(
  options: EntityKindOptions<Name, Rpcs, ReadRequest, ReadReply>
): EntityKind<Name, Rpcs, Messages & { readRequest: ReadRequest; readReply: ReadReply }>
function make<
  const Name extends string,
  Request = Schema.Json,
  Reply = Schema.Json,
  Failure = never,
  StreamRequest = Schema.Json,
  Item = Schema.Json,
  ReadRequest = Schema.Json,
  ReadReply = Schema.Json
>(
  options: ShardKindOptions<Name, Request, Reply, Failure, StreamRequest, Item, ReadRequest, ReadReply>
): ShardKind<
  Name,
  {
    request: Request
    reply: Reply
    error: Failure
    streamRequest: StreamRequest
    item: Item
    readRequest: ReadRequest
    readReply: ReadReply
  }
>
function make(options: ShardKindOptions & { readonly rpcs?: AnyRpcGroup }): unknown {
  const { name, shards } = checkKindOptions(options)
  const codecs = codecsOf(options)
  const methods = options.rpcs && methodsOf(options.rpcs, { onExcessProperty: options.onExcessProperty })
  const serviceOf = (built: ShardsService) => ({ ...kindClient(built, codecs), ...entityService(methods ?? [], built) })
  const key = Context.Service<ShardsOf<string>, ReturnType<typeof serviceOf>>(`@coterie/rebalancer/ShardKind/${name}`)

  type Code = ShardCode<unknown, unknown, unknown>
  const layerBy =
    (start: (input: Code & { readonly name: string; readonly shards: number }) => KindParts["start"]) =>
    (given: Code = {}) => {
      const code = given.state === undefined ? given : { ...given, state: kindState(given.state, codecs) }
      const parts: KindParts = {
        name,
        shards,
        start: refuseUnknown("Shards", layerOptions, given).pipe(
          Effect.andThen(checkState("Shards", given.state)),
          Effect.andThen(start({ ...code, name, shards })),
          Effect.provideService(ShardCount, shards)
        ),
        contextOf: (built) => key.context(serviceOf(built))
      }
      return Object.assign(layerOfKinds([parts]), { "~parts": parts })
    }
  const calls: KindCalls<Messages, ShardsOf<string>> = {
    call: (...args) => key.use((own) => own.call(...args)),
    subscribe: (...args) => Stream.unwrap(key.useSync((own) => own.subscribe(...args))),
    read: (...args) => key.use((own) => own.read(...args))
  }
  const layers = { layer: layerBy(makeClusterShards), layerLocal: layerBy(makeLocalShards) }
  const members =
    methods === undefined
      ? { ...calls, ...kindHandlers(codecs) }
      : { read: calls.read, ...entityCalls(methods, key), ...kindEntities(methods, shards) }
  const kind = { name, shards, ...members, ...layers }
  // The key is a function, whose own `name` cannot be assigned.
  Object.setPrototypeOf(kind, key)
  return kind
}

function merge<const Layers extends ReadonlyArray<KindLayer<never, unknown>>>(
  ...layers: Layers
): Layer.Layer<
  Layer.Success<Layers[number]>,
  never,
  Exclude<Layer.Services<Layers[number]>, Layer.Success<Layers[number]>>
>
function merge(...layers: ReadonlyArray<KindLayer<never, unknown>>): unknown {
  return layerOfKinds(layers.map(partsOf))
}
