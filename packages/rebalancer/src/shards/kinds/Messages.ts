/** What the processes of one kind of shards send each other. */
import { Predicate, Result, type Schema } from "effect"

import { type MessageCodec, messageCodec, type MessageType } from "./messageCodec.ts"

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
}

/** A codec for each message. `error` is undefined if the kind declares none. */
export type Codecs = Readonly<Record<Exclude<keyof Messages, "error">, MessageCodec>> & {
  readonly error: ErrorCodec | undefined
}

/** Unlike a message, what a handler throws need not fit the schema: it may be a defect. */
export interface ErrorCodec {
  readonly encode: (error: unknown) => Result.Result<unknown, unknown>
  readonly decode: (sent: unknown) => Result.Result<unknown, unknown>
}

export const codecsOf = ({ error, read, reply, request, stream }: ShardKindOptions): Codecs => ({
  request: messageCodec(request),
  reply: messageCodec(reply),
  streamRequest: messageCodec(stream?.request),
  item: messageCodec(stream?.item),
  readRequest: messageCodec(read?.request),
  readReply: messageCodec(read?.reply),
  error: error && errorCodec(messageCodec(error))
})

const errorCodec = ({ decode, encode }: MessageCodec): ErrorCodec => ({
  encode: (error) => Result.try(() => asThrown(error, encode(error))),
  decode: (sent) => Result.try(() => decode(sent))
})

/** An error stays an `Error` with its name, message and stack, for callers that have no schema. */
const asThrown = (error: unknown, encoded: unknown): unknown =>
  Predicate.isError(error) && Predicate.isObject(encoded)
    ? Object.assign(new Error(error.message), { name: error.name, stack: error.stack }, encoded)
    : encoded
