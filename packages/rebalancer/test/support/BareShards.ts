/** The shards beneath kinds and `runShards`, without codecs: values and errors travel as they do for `runShards`. */
import { Context, Effect, Layer, Stream } from "effect"

import { makeLocalShards } from "../../src/shards/memory/localShards.ts"
import { ShardLease } from "../../src/shards/model/ShardLease.ts"
import type { ShardsService } from "../../src/shards/model/ShardsService.ts"
import { makeClusterShards } from "../../src/shards/node/clusterShards.ts"

export class BareShards extends Context.Service<BareShards, ShardsService>()("test/BareShards") {
  static readonly layer = (options) =>
    Layer.effect(
      BareShards,
      Effect.map(makeClusterShards<unknown, never, never>(options), ({ shards }) => shards)
    )

  static readonly layerLocal = (options) =>
    Layer.effect(
      BareShards,
      Effect.map(makeLocalShards<unknown, never, never>(options), ({ shards }) => shards)
    )
}

/** The methods of a kind, over `BareShards`. */
export const bare = {
  call: (key, request, options?) => BareShards.use((shards) => shards.call(key, request, options)),
  subscribe: (key, request) => Stream.unwrap(BareShards.useSync((shards) => shards.subscribe(key, request))),
  read: (key, request, options?) => BareShards.use((shards) => shards.read(key, request, options)),
  answer: (handler, options?) => ShardLease.use((lease) => lease.answer(handler, options)),
  stream: (handler) => ShardLease.use((lease) => lease.stream(handler))
}
