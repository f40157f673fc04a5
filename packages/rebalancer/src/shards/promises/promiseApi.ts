/** The work, calls, streams and connections of shards as functions and promises, for `runShards` and `testShards`. */
import { setMaxListeners } from "node:events"
import type { RequestListener, Server } from "node:http"

import { promiseWork } from "@coterie/election/internal/promiseWork"
import { assertKnown, unknownAmong } from "@coterie/membership/internal/options"
import { Effect, Result, type Schema } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import type { CallOrigin } from "../calls/CallOrigin.ts"
import type { Caller, CallResult } from "../calls/callOwner.ts"
import { type Handler, handlerByType, promiseHandler, runningHandler } from "../calls/handlers.ts"
import { OwnCaller } from "../calls/OwnCaller.ts"
import { type Offer, RequestHandler } from "../host/requestHandler.ts"
import type { RunShard, ShardOwn } from "../host/shardWork.ts"
import type { ShardCallFailure } from "../model/ShardCallFailed.ts"
import { type AnswerOptions, type ShardCall, ShardLease } from "../model/ShardLease.ts"
import type { ShardCallOptions } from "../model/ShardsService.ts"
import { connectionHandler } from "../streams/connectionHandler.ts"
import { type Forward, makeForward } from "../streams/forward.ts"
import { type StreamCall, streamHandler } from "../streams/streamHandler.ts"
import { subscribe, type SubscribeOptions } from "../streams/subscribe.ts"
import type { OfType } from "./QuestionTypes.ts"

type AnswerFunction<Question, Answer> = (call: ShardCall<Question>) => Promise<Answer> | Answer
type StreamFunction<Question, Item> = (call: StreamCall<Question, Item>) => AsyncIterable<Item>

/** One period in which this process owns a shard. */
export interface OwnedShard<Question = Schema.Json, Answer = Schema.Json, Answers = never> {
  /**
   * Fires when the shard begins to leave, before its calls have ended. A handler that is waiting for news should
   * respond then.
   */
  readonly leaving: AbortSignal
  /**
   * Fires when the work must end. Pass it to everything that waits, because the next owner waits up to `handOver` for
   * `run` to return.
   */
  readonly signal: AbortSignal
  /** The fencing token, which is higher than that of every earlier owner. */
  readonly token: number
  /**
   * Throws `ShardLost` unless this process still owns the shard. Call it right before you use a resource that cannot
   * compare tokens.
   */
  readonly check: () => void
  /**
   * Registers the handler for `call`: one function, or one for each `type` of request. With `{ oneAtATime: true }`, the
   * calls of each key run one by one, in the order of arrival.
   */
  readonly answer: (
    handler: [Answers] extends [never]
      ? AnswerFunction<Question, Answer>
      : { readonly [Type in keyof Answers]?: AnswerFunction<OfType<Question, Type>, Answers[Type]> },
    options?: Pick<AnswerOptions, "oneAtATime">
  ) => void
  /** Registers the async generator for `subscribe`, or one generator for each `type` of request. */
  readonly stream: (
    generator: [Answers] extends [never]
      ? StreamFunction<Question, Answer>
      : { readonly [Type in keyof Answers]?: StreamFunction<OfType<Question, Type>, Answers[Type]> }
  ) => void
  /** Registers the handler for `forward`: a request listener, or an `http.Server` that does not listen. */
  readonly serve: (server: Server | RequestListener) => void
}

/** Options of one call: the third argument of `call` and `tryCall`. */
export interface CallOptions extends ShardCallOptions {
  /** Aborts the call. The handler's own `signal` then fires too. */
  readonly signal?: AbortSignal | undefined
}

/** The result of `tryCall`: one of the four outcomes of a call. */
export type ShardCallResult<Answer = Schema.Json, Failure = Error> =
  | { readonly outcome: "answered"; readonly answer: Answer }
  | ShardCallFailure<Failure>

/** What the owner returns for a request: the response to a call, or the items of a stream. */
interface Gives<Answer, Failure> {
  call: Promise<Answer>
  tryCall: Promise<ShardCallResult<Answer, Failure>>
  subscribe: AsyncIterable<Answer>
}

/** The type of a method. With `Answers`, the request's `type` selects the type of the response. */
type Asking<Method extends keyof Gives<never, never>, Options, Question, Answer, Failure, Answers> = [Answers] extends [
  never
]
  ? (key: string, question: Question, options?: Options) => Gives<Answer, Failure>[Method]
  : <Type extends keyof Answers>(
      key: string,
      question: Question & { readonly type: Type },
      options?: Options
    ) => Gives<Answers[Type], Failure>[Method]

/** The ways to reach the owner of a key. */
export interface PromiseCalls<Question, Answer, Failure, Answers = never> {
  /**
   * Calls the owner of a key, and returns its response. Rejects with `ShardCallFailed`, whose `outcome` says whether
   * the handler ran.
   */
  readonly call: Asking<"call", CallOptions, Question, Answer, Failure, Answers>
  /** Like `call`, but never rejects. Returns `{ outcome: "answered", answer }` or the error. */
  readonly tryCall: Asking<"tryCall", CallOptions, Question, Answer, Failure, Answers>
  /**
   * Returns the items that the owner of a key yields, in order. When the shard moves, the stream reopens at the next
   * owner. Throws `ShardCallFailed`.
   */
  readonly subscribe: Asking<"subscribe", SubscribeOptions, Question, Answer, Failure, Answers>
  /**
   * Sends an HTTP request or a WebSocket upgrade to the owner of a key. The client gets status 503 if no owner takes it
   * within 5 s.
   */
  readonly forward: Forward
}

/** How the work of a shard reaches the other shards of its name, even before `runShards` has resolved. */
export type OwnCalls<Question, Answer, Failure, Answers> = Omit<
  PromiseCalls<Question, Answer, Failure, Answers>,
  "forward"
>

const callOptions = ["timeout", "signal"]

/** `work` is set for a shard's own calls. It is their origin unless a running handler makes them. */
export const promiseCalls = <Question, Answer, Failure, Answers>(
  caller: Caller,
  work?: CallOrigin
): PromiseCalls<Question, Answer, Failure, Answers> => {
  const start = (
    key: string,
    question: Question,
    options: CallOptions | undefined,
    onResult: (result: CallResult<Answer>) => void
  ): void => {
    const signal = options?.signal
    const handler = runningHandler.getStore()
    // A timer or a socket keeps the store of the handler that made it, and may later serve any other code.
    const origin = handler === undefined || handler.origin.hasEnded ? work : handler.origin
    const own = {
      timeout: options?.timeout,
      signal,
      held: handler?.held,
      origin,
      unknown: unknownAmong(callOptions, options)
    }
    if (signal === undefined) return void caller.call(key, question, own, onResult)
    const onAbort = () => abort()
    signal.addEventListener("abort", onAbort)
    const abort = caller.call<Answer>(key, question, own, (result) => {
      signal.removeEventListener("abort", onAbort)
      onResult(result)
    })
  }
  const calls: PromiseCalls<Question, Answer, Failure> = {
    call: (key, question, options) =>
      new Promise((resolve, reject) =>
        start(key, question, options, (result) =>
          Result.isSuccess(result) ? resolve(result.success) : reject(result.failure)
        )
      ),
    tryCall: (key, question, options) =>
      new Promise((resolve) => start(key, question, options, (result) => resolve(outcomeOf(result)))),
    subscribe: (key, question, options) => subscribe(caller, key, question, options),
    forward: makeForward(caller)
  }
  // `Answers` changes only types.
  return calls as PromiseCalls<Question, Answer, Failure, Answers>
}

const outcomeOf = <Answer, Failure>(result: CallResult<Answer>): ShardCallResult<Answer, Failure> => {
  if (Result.isSuccess(result)) return { outcome: "answered", answer: result.success }
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The type of errors is the user's promise.
  return result.failure as ShardCallFailure<Failure>
}

const handlerOf = <F extends Function>(
  given: F | Readonly<Record<string, F>>,
  toHandler: (one: F) => Handler
): Handler =>
  typeof given === "function"
    ? toHandler(given)
    : handlerByType(new Map(Object.entries(given).map(([type, one]) => [type, toHandler(one)])))

/** What the shards of one kind share in a process. */
export interface PromiseKind {
  readonly schema: StandardSchemaV1 | undefined
  readonly ended: Promise<void>
  /** Whether any of them has made a call without a label. Their handlers then get labels. */
  makesCalls: boolean
}

/**
 * An async function as the work of a shard. Once `ended` has resolved, a function that ignores its signal is no longer
 * waited for.
 */
export const promiseShard = <Question, Answer>(
  run: (shard: number, owned: OwnedShard<Question, Answer>) => unknown,
  kind: PromiseKind
): RunShard<ShardOwn> =>
  Effect.fnUntraced(function* (shard) {
    const { ended, schema } = kind
    const lease = yield* ShardLease
    const requests = yield* RequestHandler
    const context = yield* Effect.context()
    const caller = yield* Effect.flatten(OwnCaller)
    const { call, subscribe, tryCall } = promiseCalls(caller, {
      beginCall: () => {
        kind.makesCalls = true
        return requests.origin.beginCall()
      }
    })
    const fields = { shard, token: lease.token }
    const { abort, leave, leaving, offer, signal, withdrawAll } = makeOffering(requests)
    yield* Effect.logInfo("the work of a shard starts", fields)
    // Tells work that has returned as well.
    yield* Effect.addFinalizer(() => {
      withdrawAll()
      abort()
      return Effect.logInfo("the work of a shard has ended", fields)
    })
    requests.onClose(leave)
    const owned: OwnedShard<Question, Answer> = {
      leaving,
      signal,
      token: lease.token,
      check: () => Effect.runSyncWith(context)(lease.check),
      answer: (handlers, options) => {
        assertKnown("answer", ["oneAtATime"], options)
        offer({
          kind: "call",
          handler: handlerOf(handlers, (handle) => promiseHandler(handle, () => kind.makesCalls)),
          schema,
          oneAtATime: options?.oneAtATime
        })
      },
      stream: (generators) => offer({ kind: "stream", handler: handlerOf(generators, streamHandler), schema }),
      serve: (server) => offer({ kind: "connection", handler: connectionHandler(server) })
    }
    yield* promiseWork(
      (interrupted) => {
        interrupted.addEventListener("abort", abort)
        return run(shard, Object.assign(owned, { call, subscribe, tryCall }))
      },
      (cause) => cause,
      Effect.promise(() => ended)
    ).pipe(Effect.annotateLogs({ shard }))
  })

/**
 * The handlers and signals of one run. Each signal aborts before the run's scope closes, so `Effect.abortSignal` does
 * not fit.
 */
const makeOffering = (requests: RequestHandler["Service"]) => {
  const leaving = new AbortController()
  const left = new AbortController()
  // Thousands of calls may wait for it.
  setMaxListeners(0, leaving.signal)
  const offered: Array<{ readonly kind: Offer["kind"]; readonly withdraw: () => void }> = []
  return {
    leaving: leaving.signal,
    signal: left.signal,
    offer: (offer: Offer): void => {
      // Else a run that has failed could replace the handler of the next one.
      if (!left.signal.aborted) offered.push({ kind: offer.kind, withdraw: requests.add(offer) })
    },
    withdrawAll: (): void => {
      for (const { withdraw } of offered) withdraw()
    },
    leave: (): void => leaving.abort(),
    abort: (): void => {
      // The work may only be restarting. A generator that returns at these signals would end its stream for good.
      for (const { kind, withdraw } of offered) if (kind === "stream") withdraw()
      // A new reason captures a stack, which is a quarter of the cost of a stop.
      leaving.abort(leaving.signal.reason)
      left.abort(leaving.signal.reason)
    }
  }
}
