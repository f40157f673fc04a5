/** The owner's side of a kind of shards: it decodes requests, and encodes replies and errors. */
import { refuseUnknown } from "@coterie/membership/internal/options"
import { type Cause, Effect, type Scope, Stream } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import { Annotated, kindVendor } from "../calls/Annotated.ts"
import { UnsendableAnswer } from "../calls/handlers.ts"
import { reportDefects } from "../calls/reportDefects.ts"
import type { ShardCallFailed } from "../model/ShardCallFailed.ts"
import { type AnswerOptions, ShardLease } from "../model/ShardLease.ts"
import type { ShardQuestion, ShardSubscription } from "../model/ShardQuestion.ts"
import type { ShardReadFailed } from "../model/ShardRead.ts"
import type { ShardState, StateQuestion } from "../model/ShardState.ts"
import { overrideState } from "../standbys/overrideState.ts"
import { type ReadRefusal, ReadRefused } from "../standbys/readMessages.ts"
import { convert, describeMismatch, invalidReply, invalidRequest, type MessageCodec } from "./messageCodec.ts"
import type { Codecs, ExchangeCodecs, Messages } from "./Messages.ts"

/** A handler may also pass on the failure of its own call or read. Its caller then gets the outcome `failed`. */
type HandlerError<M extends Messages> = M["error"] | ShardCallFailed | ShardReadFailed

/** What `run` uses to serve its shard. `Own` is what only the `run` of this kind has. */
export interface KindHandlers<M extends Messages, Own = never> {
  /**
   * Handles the calls to this shard until the scope closes. The handler is interrupted when its caller gives up. Its
   * `Scope` is the shard's, so what it acquires stays until the shard leaves; use `Effect.scoped` to release it
   * earlier.
   */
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
  const schema = standardSchema(request.decode)
  const streamSchema = standardSchema(streamRequest.decode)
  return {
    answer: (handler, options) =>
      Effect.andThen(
        refuseUnknown("answer", ["oneAtATime"], options),
        ShardLease.use((lease) =>
          lease.answer((asked) => encodeOutcome(() => handler(asked), { reply, error }), { ...options, schema })
        )
      ),
    stream: (handler) =>
      ShardLease.use((lease) =>
        lease.stream((asked) => encodeItems(asked, handler, { reply: item, error }), { schema: streamSchema })
      )
  }
}

/** Runs a call's handler, and ends with what travels to its caller. */
export const encodeOutcome = <R>(
  handle: () => Effect.Effect<unknown, unknown, R>,
  { error, reply }: Omit<ExchangeCodecs, "request">
) =>
  Effect.matchCauseEffect(Effect.suspend(handle), {
    onFailure: (cause) => encodeFailure(error, cause),
    onSuccess: (value) => encodeAnswer(reply, value)
  })

/** Runs a stream's handler, and emits what travels to its reader. */
export const encodeItems = <Question, R>(
  asked: ShardSubscription<Question, unknown>,
  handler: (asked: ShardSubscription<Question, unknown>) => Stream.Stream<unknown, unknown, R>,
  { error, reply: item }: Omit<ExchangeCodecs, "request">
) =>
  Stream.suspend(() =>
    handler({
      ...asked,
      // An older owner has sent that item. It need not fit this schema unless the handler reads it.
      get last() {
        return asked.last === undefined ? undefined : item.decode(asked.last)
      }
    })
  ).pipe(
    Stream.catchCause((cause) => Stream.fromEffect(encodeFailure(error, cause))),
    Stream.mapEffect((value) => encodeAnswer(item, value))
  )

/** The state, whose `read` takes and returns the values that travel. */
export const kindState = <State, R>(state: ShardState<State, R>, { readReply, readRequest }: Codecs) =>
  state.read === undefined
    ? state
    : overrideState(state, {
        // A request from another process has its notes beside it.
        read: (copy, { key, notes, question: sent }: StateQuestion<unknown> & { readonly notes?: unknown }) => {
          const request = notes === undefined ? sent : new Annotated(sent, notes)
          const question = orRefuse(() => readRequest.decode(request), invalidRequest)
          const answer = state.read?.(copy, { key, question })
          return orRefuse(() => readReply.encode(answer), invalidReply)
        }
      })

const orRefuse = (run: () => unknown, explain: (thrown: unknown) => ReadRefusal): unknown => {
  try {
    return run()
  } catch (thrown) {
    throw new ReadRefused({ refusal: explain(thrown) })
  }
}

export const standardSchema = (decode: MessageCodec["decode"]): StandardSchemaV1 => {
  const validate = (sent: unknown): StandardSchemaV1.Result<unknown> => {
    try {
      return { value: decode(sent) }
    } catch (thrown) {
      return { issues: [{ message: describeMismatch(thrown) }] }
    }
  }
  return { "~standard": { version: 1, vendor: kindVendor, validate } }
}

/** An encoded defect is an ordinary failure, so it must be reported first. */
const encodeFailure = (codec: ExchangeCodecs["error"], cause: Cause.Cause<unknown>) =>
  Effect.andThen(reportDefects(cause), Effect.fail(codec.encode(cause)))

const encodeAnswer = (codec: MessageCodec, value: unknown) =>
  convert(codec.encode, value, (thrown) => new UnsendableAnswer({ detail: describeMismatch(thrown) }))
