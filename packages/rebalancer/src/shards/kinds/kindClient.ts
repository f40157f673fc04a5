/** The caller's side of a kind of shards: it encodes requests, and decodes replies and errors. */
import { Effect, type Schema, Stream } from "effect"

import { locateKey } from "../calls/openRequests.ts"
import { ShardCallFailed } from "../model/ShardCallFailed.ts"
import type { ShardStreamOptions } from "../model/ShardQuestion.ts"
import { type ShardRead, ShardReadFailed, type ShardReadOptions } from "../model/ShardRead.ts"
import type { ShardCallOptions, ShardsService } from "../model/ShardsService.ts"
import { convert, invalidReply, invalidRequest } from "./messageCodec.ts"
import type { Codecs, ExchangeCodecs, Messages } from "./Messages.ts"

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

export const kindClient = (shards: ShardsService, codecs: Codecs): ShardKindService<Messages> => {
  const stream = { request: codecs.streamRequest, reply: codecs.item, error: codecs.error }
  return {
    ...shards,
    call: (key, request, options) => callWith(shards, codecs, { key, request, options }),
    subscribe: (key, request, options) => subscribeWith(shards, stream, { key, request, options }),
    read: (key, request, options) => readWith(shards, codecs, { key, request, options })
  }
}

interface Exchange<Options> {
  readonly key: string
  readonly request: unknown
  readonly options: Options | undefined
}

export const callWith = (
  shards: ShardsService,
  codecs: ExchangeCodecs,
  { key, options, request }: Exchange<ShardCallOptions>
) =>
  Effect.suspend(() =>
    Effect.flatMapEager(encodeRequest(shards, codecs, key, request), (sent) =>
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The service says JSON, but carries any value.
      Effect.matchEffect(shards.call(key, sent as Schema.Json, options), {
        onFailure: (failure) => Effect.fail(codecs.error.decode(failure)),
        onSuccess: (reply) => decodeReply(shards, codecs, key, reply)
      })
    )
  )

const readWith = (shards: ShardsService, codecs: Codecs, { key, options, request }: Exchange<ShardReadOptions>) => {
  const failAs = (explain: typeof invalidRequest | typeof invalidReply) => (thrown: unknown) =>
    new ShardReadFailed({ ...about(shards, key), ...explain(thrown) })
  return Effect.suspend(() =>
    Effect.flatMapEager(convert(codecs.readRequest.encode, request, failAs(invalidRequest)), (sent) =>
      Effect.flatMap(shards.read(key, sent, options), (read) =>
        Effect.mapEager(convert(codecs.readReply.decode, read.answer, failAs(invalidReply)), (answer) => ({
          ...read,
          answer
        }))
      )
    )
  )
}

export const subscribeWith = (
  shards: ShardsService,
  codecs: ExchangeCodecs,
  { key, options, request }: Exchange<ShardStreamOptions<Effect.Effect<void>>>
) =>
  Effect.suspend(() => encodeRequest(shards, codecs, key, request)).pipe(
    Effect.map((sent) => Stream.mapError(shards.subscribe(key, sent, options), codecs.error.decode)),
    Stream.unwrap,
    Stream.mapEffect((item) => decodeReply(shards, codecs, key, item))
  )

const about = ({ count, name }: ShardsService, key: string) => ({ name, ...locateKey(key, count) })

const encodeRequest = (shards: ShardsService, codecs: ExchangeCodecs, key: string, request: unknown) =>
  convert<unknown, ShardCallFailed>(
    codecs.request.encode,
    request,
    (thrown) => new ShardCallFailed({ ...about(shards, key), reason: "noOwner", ...invalidRequest(thrown) })
  )

const decodeReply = (shards: ShardsService, codecs: ExchangeCodecs, key: string, reply: unknown) =>
  convert(
    codecs.reply.decode,
    reply,
    (thrown) => new ShardCallFailed({ ...about(shards, key), reason: "noAnswer", ...invalidReply(thrown) })
  )
