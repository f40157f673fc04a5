/**
 * Builds the layers of kinds of shards that may call each other.
 *
 * Layers cannot depend on each other in a circle, so the kinds are built as one layer. Each gets a stand-in for all of
 * them, itself included, whose calls wait until the last one is built.
 *
 * They also stop as one (`node/jointStop.ts`). In the last process, the running calls of all kinds end before any shard
 * stops.
 */
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Context, Deferred, Effect, Layer, type Scope, Stream } from "effect"

import type { HandlerTotal, StopGroup } from "../host/runningHandlers.ts"
import type { ShardsOptions } from "../model/ShardsOptions.ts"
import type { ShardsService } from "../model/ShardsService.ts"
import { makeJointStop } from "../node/jointStop.ts"

/** Shards that have been built. */
interface Started {
  readonly shards: ShardsService
  readonly handlers: HandlerTotal
  /** Hands the shards over, waits for `linger`, and ends this process's calls. */
  readonly leave: (linger: Effect.Effect<void>, group: StopGroup) => Effect.Effect<void>
}

/** What it takes to build one kind. */
export interface KindParts<R = unknown> {
  readonly name: string
  readonly shards: number
  readonly start: Effect.Effect<Started, never, R | Scope.Scope>
  /** The kind's service over its shards. */
  readonly contextOf: (shards: ShardsService) => Context.Context<never>
}

/** The layer of one kind, as `ShardKind.merge` takes it. */
export interface KindLayer<Provides, Needs> extends Layer.Layer<Provides, never, Needs> {
  readonly "~parts": KindParts
}

/** One layer for the kinds. The caller names its type. */
export const layerOfKinds = (kinds: ReadonlyArray<KindParts>): Layer.Layer<never, never, unknown> =>
  Layer.effectContext(
    Effect.gen(function* () {
      const twice = kinds.find(({ name }, index) => kinds.findIndex((kind) => kind.name === name) < index)
      if (twice !== undefined) {
        const detail = `two layers are for shards called ${twice.name}; each kind needs its own name and one layer`
        return yield* Effect.die(new OptionInvalid({ of: "ShardKind.merge", option: "name", detail }))
      }
      const planned = kinds.map((kind) => ({ kind, built: Deferred.makeUnsafe<ShardsService>() }))
      const standIns = Context.mergeAll(
        ...planned.map(({ built, kind }) => kind.contextOf(deferredShards(kind, built)))
      )
      const started = yield* Effect.forEach(planned, ({ built, kind }) =>
        Effect.map(kind.start, (own) => ({ ...own, built, kind }))
      ).pipe(
        Effect.provideContext(standIns),
        Effect.onError((cause) => Effect.forEach(planned, ({ built }) => Deferred.failCause(built, cause)))
      )
      yield* Effect.addFinalizer(() => leaveTogether(started))
      for (const { built, shards } of started) yield* Deferred.succeed(built, shards)
      return Context.mergeAll(...started.map(({ kind, shards }) => kind.contextOf(shards)))
    })
  )

/** Stands in for shards that are being built, because work may call them earlier. Every operation first waits for them. */
const deferredShards = (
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

const leaveTogether = (kinds: ReadonlyArray<Started>): Effect.Effect<void> => {
  const beginHandover = makeJointStop()
  const totals = kinds.map(({ handlers }) => handlers)
  const leaving = kinds.map(({ leave, shards }) => {
    const { awaitOthers, end } = beginHandover(shards.name)
    return Effect.ensuring(
      leave(awaitOthers, () => totals),
      end
    )
  })
  return Effect.all(leaving, { concurrency: "unbounded", discard: true })
}

/** Throws `OptionInvalid` for any other layer, which callers without a compiler can pass. */
export const partsOf = (layer: Partial<KindLayer<never, unknown>>, index: number): KindParts => {
  if (layer["~parts"] !== undefined) return layer["~parts"]
  const detail = `layer ${index + 1} must come straight from a kind's layer or layerLocal; provide services after the merge`
  throw new OptionInvalid({ of: "ShardKind.merge", option: "layers", detail })
}
