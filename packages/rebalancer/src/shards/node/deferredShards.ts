/** Work may start, and call shards, before the layer of those shards has been built. */
import { Deferred, Effect, Stream } from "effect"

import type { ShardsOptions } from "../model/ShardsOptions.ts"
import type { ShardsService } from "../model/ShardsService.ts"

/** Stands in for shards that are being built. Every operation first waits for them. */
export const deferredShards = (
  { name, shards: count }: Pick<ShardsOptions, "name" | "shards">,
  built: Deferred.Deferred<ShardsService>
): ShardsService => {
  const shards = Deferred.await(built)
  const use = <A, E>(operation: (shards: ShardsService) => Effect.Effect<A, E>) => Effect.flatMap(shards, operation)
  return {
    name,
    count,
    ownerOf: (key) => use((own) => own.ownerOf(key)),
    call: (key, question, options) => use((own) => own.call(key, question, options)),
    subscribe: (key, question, options) =>
      Stream.unwrap(Effect.map(shards, (own) => own.subscribe(key, question, options))),
    read: (key, question, options) => use((own) => own.read(key, question, options)),
    ready: use((own) => own.ready),
    owned: Stream.unwrap(Effect.map(shards, (own) => own.owned)),
    drain: use((own) => own.drain),
    explain: (shard) => use((own) => own.explain(shard))
  }
}
