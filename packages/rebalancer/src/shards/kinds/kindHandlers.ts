/** The owner's side of a kind of shards: it decodes requests, and encodes replies and errors. */
import { Cause, Effect, Result, type Scope, Stream } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import { DeclaredError, UnsendableAnswer } from "../calls/handlers.ts"
import { describeThrown } from "../calls/values.ts"
import type { ShardCallFailed } from "../model/ShardCallFailed.ts"
import type { AnswerOptions, ShardLease } from "../model/ShardLease.ts"
import type { ShardQuestion, ShardSubscription } from "../model/ShardQuestion.ts"
import type { ShardReadFailed } from "../model/ShardRead.ts"
import type { ShardState } from "../model/ShardState.ts"
import { overrideState } from "../standbys/overrideState.ts"
import { describeMismatch, type MessageCodec, unchanged } from "./messageCodec.ts"
import type { Codecs, ErrorCodec, Messages } from "./Messages.ts"
import { ShardCalls } from "./ShardCalls.ts"
import { ShardStreams } from "./ShardStreams.ts"

/** A handler may also pass on the failure of its own call or read. Its caller then gets the outcome `failed`. */
type HandlerError<M extends Messages> = M["error"] | ShardCallFailed | ShardReadFailed

/** What `run` uses to serve its shard. `Own` is what only the `run` of this kind has. */
export interface KindHandlers<M extends Messages, Own = never> {
  /** Handles the calls to this shard until the scope closes. The handler is interrupted when its caller gives up. */
  readonly answer: <R = never>(
    handler: (asked: ShardQuestion<M["request"]>) => Effect.Effect<M["reply"], HandlerError<M>, R>,
    options?: Pick<AnswerOptions, "oneAtATime">
  ) => Effect.Effect<void, never, R | Own | ShardLease | Scope.Scope>
  /**
   * Serves the subscriptions to this shard until the scope closes. A stream is interrupted when its reader has gone or
   * the shard is leaving.
   */
  readonly stream: <R = never>(
    handler: (asked: ShardSubscription<M["streamRequest"], M["item"]>) => Stream.Stream<M["item"], HandlerError<M>, R>
  ) => Effect.Effect<void, never, R | Own | ShardLease | Scope.Scope>
}

export const kindHandlers = ({ error, item, reply, request, streamRequest }: Codecs): KindHandlers<Messages> => {
  const calls = ShardCalls.make<unknown, unknown, unknown>({ schema: standardSchema(request) })
  const streams = ShardStreams.make<unknown, unknown, unknown>({ schema: standardSchema(streamRequest) })
  return {
    answer: (handler, options) =>
      calls.answer((asked) => {
        const handled =
          error === undefined
            ? handler(asked)
            : Effect.catchCause(handler(asked), (cause) => Effect.failCause(encodeCause(error, cause)))
        return reply === unchanged ? handled : Effect.flatMap(handled, (value) => encodeAnswer(reply, value))
      }, options),
    stream: (handler) =>
      streams.stream((asked) => {
        const items = handler({ ...asked, last: asked.last === undefined ? undefined : item.decode(asked.last) })
        const handled =
          error === undefined ? items : Stream.catchCause(items, (cause) => Stream.failCause(encodeCause(error, cause)))
        return item === unchanged ? handled : Stream.mapEffect(handled, (value) => encodeAnswer(item, value))
      })
  }
}

/** The state, whose `read` takes and returns the values that travel. */
export const kindState = <State, R>(state: ShardState<State, R>, { readReply, readRequest }: Codecs) =>
  state.read === undefined
    ? state
    : overrideState(state, {
        read: (copy, { key, question }) =>
          readReply.encode(state.read?.(copy, { key, question: readRequest.decode(question) }))
      })

const standardSchema = (codec: MessageCodec): StandardSchemaV1 | undefined => {
  if (codec === unchanged) return undefined
  const validate = (sent: unknown): StandardSchemaV1.Result<unknown> => {
    try {
      return { value: codec.decode(sent) }
    } catch (thrown) {
      return { issues: [{ message: describeMismatch(thrown) }] }
    }
  }
  return { "~standard": { version: 1, vendor: "coterie", validate } }
}

const encodeAnswer = (codec: MessageCodec, value: unknown) =>
  Effect.try({
    try: () => codec.encode(value),
    catch: (thrown) => new UnsendableAnswer({ detail: describeMismatch(thrown) })
  })

/** Failures and defects travel alike, so a defect that fits the schema is wrapped. It would arrive as a failure. */
const encodeCause = (codec: ErrorCodec, cause: Cause.Cause<unknown>): Cause.Cause<unknown> => {
  const thrown = Cause.squash(cause)
  if (Cause.hasFails(cause)) {
    const declared = Result.map(codec.encode(thrown), (error) => new DeclaredError({ error }))
    return Cause.fail(Result.getOrElse(declared, () => thrown))
  }
  return Result.isSuccess(codec.decode(thrown))
    ? Cause.die(new Error(describeThrown(thrown), { cause: thrown }))
    : cause
}
