/** The caller's side of a kind of shards: it encodes requests, and decodes replies and errors. */
import { Effect, Result, type Schema, Stream } from "effect"

import { locateKey } from "../calls/openRequests.ts"
import { ShardCallFailed } from "../model/ShardCallFailed.ts"
import type { ShardStreamOptions } from "../model/ShardQuestion.ts"
import { type ShardRead, ShardReadFailed, type ShardReadOptions } from "../model/ShardRead.ts"
import type { ShardCallOptions, ShardsService } from "../model/ShardsService.ts"
import type { FullShards } from "../node/deferredShards.ts"
import { describeMismatch, type MessageCodec, unchanged } from "./messageCodec.ts"
import type { Codecs, Messages } from "./Messages.ts"

/** The ways to reach the shards of a kind. `R` is what they need. */
export interface KindCalls<M extends Messages, R = never> {
  /**
   * Calls the owner of the key, whose handler runs at most once. Fails with the kind's `error`, or with
   * `ShardCallFailed`, whose `outcome` says whether the handler ran.
   */
  readonly call: (
    key: string,
    request: M["request"],
    options?: ShardCallOptions
  ) => Effect.Effect<M["reply"], M["error"] | ShardCallFailed, R>
  /** The items of the key's owner, in order. When the shard moves, the stream reopens at the next owner. */
  readonly subscribe: (
    key: string,
    request: M["streamRequest"],
    options?: ShardStreamOptions<Effect.Effect<void>>
  ) => Stream.Stream<M["item"], M["error"] | ShardCallFailed, R>
  /** Reads from the nearest copy of the key's shard that is fresh enough. It is always safe to repeat. */
  readonly read: (
    key: string,
    request: M["readRequest"],
    options?: ShardReadOptions
  ) => Effect.Effect<ShardRead<M["readReply"]>, ShardReadFailed, R>
}

/** The service of a kind: its shards as this process sees them. */
export interface ShardKindService<M extends Messages>
  extends KindCalls<M>, Omit<ShardsService, keyof KindCalls<Messages>> {}

export const kindClient = (shards: FullShards, codecs: Codecs): ShardKindService<Messages> => {
  const about = (key: string) => ({ name: shards.name, ...locateKey(key, shards.count) })
  const refused = (key: string, thrown: unknown) =>
    new ShardCallFailed({ ...about(key), reason: "noOwner", ...invalidRequest(thrown) })
  const unreadable = (key: string, thrown: unknown) =>
    new ShardCallFailed({ ...about(key), reason: "noAnswer", ...invalidReply(thrown) })
  const { error } = codecs
  const declaredError = (failure: ShardCallFailed): unknown =>
    error !== undefined && failure.outcome === "failed"
      ? Result.getOrElse(error.decode(failure.error), () => failure)
      : failure

  return {
    ...shards,
    call: (key, request, options) =>
      convert(codecs.request, "encode", request, (thrown) => refused(key, thrown)).pipe(
        // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The service says JSON, but carries any value.
        Effect.flatMap((sent) => Effect.mapError(shards.call(key, sent as Schema.Json, options), declaredError)),
        Effect.flatMap((reply) => convert(codecs.reply, "decode", reply, (thrown) => unreadable(key, thrown)))
      ),
    subscribe: (key, request, options) =>
      convert(codecs.streamRequest, "encode", request, (thrown) => refused(key, thrown)).pipe(
        Effect.map((sent) => Stream.mapError(shards.subscribe(key, sent, options), declaredError)),
        Stream.unwrap,
        Stream.mapEffect((item) => convert(codecs.item, "decode", item, (thrown) => unreadable(key, thrown)))
      ),
    read: Effect.fnUntraced(function* (key, request, options) {
      const failAs = (explain: typeof invalidRequest | typeof invalidReply) => (thrown: unknown) =>
        new ShardReadFailed({ ...about(key), ...explain(thrown) })
      const sent = yield* convert(codecs.readRequest, "encode", request, failAs(invalidRequest))
      const read = yield* shards.read(key, sent, options)
      return { ...read, answer: yield* convert(codecs.readReply, "decode", read.answer, failAs(invalidReply)) }
    })
  }
}

const convert = <E>(
  codec: MessageCodec,
  direction: keyof MessageCodec,
  value: unknown,
  onMismatch: (thrown: unknown) => E
): Effect.Effect<unknown, E> =>
  codec === unchanged ? Effect.succeed(value) : Effect.try({ try: () => codec[direction](value), catch: onMismatch })

const invalidRequest = (thrown: unknown) =>
  ({ code: "invalidQuestion", detail: `the request does not fit its schema: ${describeMismatch(thrown)}` }) as const

const invalidReply = (thrown: unknown) =>
  ({ code: "invalidAnswer", detail: `the response does not fit its schema: ${describeMismatch(thrown)}` }) as const
