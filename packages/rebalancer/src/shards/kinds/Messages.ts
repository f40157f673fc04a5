/** What the processes of one kind of shards send each other. */
import type { Schema } from "effect"

import { type ErrorCodec, errorCodec } from "./errorCodec.ts"
import { type MessageCodec, messageCodec, type MessageType, requestCodec } from "./messageCodec.ts"

/** The types of a kind's messages. */
export interface Messages {
  readonly request: unknown
  readonly reply: unknown
  readonly error: unknown
  readonly streamRequest: unknown
  readonly item: unknown
  readonly readRequest: unknown
  readonly readReply: unknown
}

/** Options of `ShardKind.make`. A message is a synchronous schema, or `ShardKind.unchecked<T>()`. Default: any JSON. */
export interface ShardKindOptions<
  Name extends string = string,
  Request = unknown,
  Reply = unknown,
  Failure = unknown,
  StreamRequest = unknown,
  Item = unknown,
  ReadRequest = unknown,
  ReadReply = unknown
> {
  /** 1 to 32 lower-case letters, digits and `._-`. It must be the same in every process. */
  readonly name: Name
  /** The number of shards, 1 to 1,000,000. It must be the same in every process. */
  readonly shards: number
  /** What `call` sends. */
  readonly request?: MessageType<Request>
  /** What `call` returns. */
  readonly reply?: MessageType<Reply>
  /** The schema of the errors that calls and streams may fail with. The caller gets them in its error channel. */
  readonly error?: Schema.Codec<Failure, unknown>
  /** `{ request, item }`: what `subscribe` sends, and what it emits. */
  readonly stream?: { readonly request?: MessageType<StreamRequest>; readonly item?: MessageType<Item> }
  /** `{ request, reply }`: what `read` sends, and what it returns as `answer`. */
  readonly read?: { readonly request?: MessageType<ReadRequest>; readonly reply?: MessageType<ReadReply> }
  /** With `"ignore"`, an owner drops a request's unknown fields and runs it. By default it refuses the request. */
  readonly onExcessProperty?: "ignore" | undefined
}

/** A codec for each message. */
export type Codecs = Readonly<Record<Exclude<keyof Messages, "error">, MessageCodec>> & { readonly error: ErrorCodec }

/** The codecs of one call or one stream. The `reply` of a stream is that of its items. */
export type ExchangeCodecs = Pick<Codecs, "request" | "reply" | "error">

export const codecsOf = ({ error, onExcessProperty, read, reply, request, stream }: ShardKindOptions): Codecs => ({
  request: requestCodec(request, { onExcessProperty }),
  reply: messageCodec(reply),
  streamRequest: requestCodec(stream?.request, { onExcessProperty }),
  item: messageCodec(stream?.item),
  readRequest: requestCodec(read?.request, { onExcessProperty }),
  readReply: messageCodec(read?.reply),
  error: errorCodec(error)
})
