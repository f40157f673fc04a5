/** The two kinds of handlers that users write, async functions and effects, in the one form that `RequestHandler` runs. */
import { AsyncLocalStorage } from "node:async_hooks"

import type { NodeId } from "@coterie/membership"
import { Cause, type Clock, Context, Data, Effect, Exit, type Fiber, Predicate, Tracer } from "effect"

import type { ShardCall, ShardQuestion } from "../model/ShardLease.ts"
import { Annotated } from "./Annotated.ts"
import type { Attempt, NoAnswer } from "./Attempt.ts"
import { CallOrigin, type HandlerOrigin } from "./CallOrigin.ts"
import { type Account, switchAccount } from "./computeTime.ts"
import { HeldKey } from "./HeldKey.ts"
import { reportDefects } from "./reportDefects.ts"
import { handlerSpanOptions, hasTracer, type WrappingTracer } from "./spans.ts"
import { describeThrown } from "./values.ts"

/** One run of a handler. The first of `answer`, `fail` and `end` ends it. */
export interface HandlerRun {
  readonly attempt: Attempt
  readonly clock: Clock.Clock
  /** Whether this process owns the shard at this moment. */
  readonly isMine: () => boolean
  /** How long it may go on when the shard leaves, in ms. */
  readonly handOverMillis: number
  /** What the handler's own calls come from. */
  readonly origin: HandlerOrigin
  /** Set when calls run one at a time. */
  readonly held: HeldKey | undefined
  /** Where its compute time goes; undefined when that is not measured. */
  readonly account: Account | undefined
  readonly answer: (value: unknown) => void
  readonly fail: (thrown: unknown) => void
  readonly end: (reply: NoAnswer) => void
  /** Counts it now for the share of failed calls, and not when it ends. Only the first count holds. */
  readonly count: (failure?: Cause.Cause<unknown>) => void
  /** Sets the function that is called when the shard begins to leave, or its work has failed. */
  readonly onLeaving: (listener: (reason: LeavingReason) => void) => void
}

/** Why a handler is no longer offered. */
export type LeavingReason = "shardLeaves" | "workFailed"

/** Tells a handler that its caller has given up, or with `cut` that its shard cannot wait for it any longer. */
export type Abort = (why?: "cut") => void

/** Starts to handle a question, and returns how to abort that. Never throws. */
export type Handler = (asked: ShardQuestion<unknown>, run: HandlerRun) => Abort

/** What a handler fails with when it has run, but cannot encode its answer. */
export class UnsendableAnswer extends Data.TaggedError("UnsendableAnswer")<{ readonly detail: string }> {}

/** Wraps an error that the handler's kind declares. The caller gets it, but it is not logged or counted as a failure. */
export class DeclaredError extends Data.TaggedError("DeclaredError")<{ readonly error: unknown }> {}

/** The reply when an answer or an item cannot be encoded. */
export const unsendableAnswer = (thrown: unknown): NoAnswer => ({
  _tag: "Unknown",
  code: "invalidAnswer",
  detail: `the handler ran, but its response cannot be sent: ${describeThrown(thrown)}`
})

/** Chooses a handler by the question's field `type`. */
export const handlerByType =
  (handlers: ReadonlyMap<unknown, Handler>): Handler =>
  (asked, run) => {
    const type = Predicate.hasProperty(asked.question, "type") ? asked.question.type : undefined
    const handler = handlers.get(type)
    if (handler !== undefined) return handler(asked, run)
    const detail = `the request's type is ${describeThrown(type)}, and the owner takes ${[...handlers.keys()].join(", ")}`
    run.end({ _tag: "NotRun", code: "invalidQuestion", detail })
    return () => undefined
  }

/** The type of questions is the user's promise, unless a schema has checked it. */
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
const typed = <Question>(asked: ShardQuestion<unknown>) => asked as ShardQuestion<Question>

/** The async handler on whose behalf the current code runs. Fibers do not keep it, so effects use their context. */
export const runningHandler = new AsyncLocalStorage<Pick<HandlerRun, "held" | "origin">>()

/**
 * A handler that may return a promise. Aborting it fires its `signal`.
 *
 * Entering an `AsyncLocalStorage` costs time in every call. So a handler enters `runningHandler` only if it holds a
 * key, if a shard has called it, or if `makesCalls` says that the shards of its kind have made a call.
 */
export const promiseHandler =
  <Question>(handle: (call: ShardCall<Question>) => unknown, makesCalls: () => boolean): Handler =>
  (asked, { answer, attempt, fail, held, origin }) => {
    const call = new PromiseCall(typed<Question>(asked))
    const isTracked = held !== undefined || attempt.label !== undefined || makesCalls()
    try {
      const result = isTracked ? runningHandler.run({ held, origin }, handle, call) : handle(call)
      if (Predicate.isPromiseLike(result)) void Promise.resolve(result).then(answer, fail)
      else answer(result)
    } catch (thrown) {
      fail(thrown)
    }
    return () => PromiseCall.abort(call)
  }

/** Making a signal takes longer than a small call, so only handlers that read theirs pay for it. */
class PromiseCall<Question> implements ShardCall<Question> {
  readonly key: string
  readonly question: Question
  readonly from: NodeId
  #controller: AbortController | undefined

  constructor({ from, key, question }: ShardQuestion<Question>) {
    this.key = key
    this.question = question
    this.from = from
  }

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal
  }

  static abort(call: PromiseCall<unknown>): void {
    ;(call.#controller ??= new AbortController()).abort()
  }
}

/** Runs a handler's effect in its caller's trace. `operation` names its span; with false it has none. */
export type ForkHandler<R = never> = <A>(
  handled: Effect.Effect<A, unknown, R>,
  run: Pick<HandlerRun, "account" | "attempt" | "held" | "origin">,
  operation: string | false
) => Fiber.Fiber<A, unknown>

/** Handlers run in fibers with these services, whose `ErrorReporter`s hear of their defects. */
export const forkHandlersWith = <R>(given: Context.Context<R>): ForkHandler<R> => {
  const isAlwaysTraced = hasTracer(given)
  let uncharged: Context.Context<R> | undefined
  let charged: Context.Context<R> | undefined
  return (handled, { account, attempt, held, origin }, operation) => {
    const services =
      account === undefined
        ? (uncharged ??= flat(withoutSpan(given)))
        : Context.add((charged ??= flat(charging(withoutSpan(given)))), FiberAccount, account)
    const own = Context.add(held === undefined ? services : Context.add(services, HeldKey, held), CallOrigin, origin)
    const fiber = Effect.runForkWith(own)(
      operation !== false && (isAlwaysTraced || attempt.span !== undefined)
        ? Effect.withSpan(handled, `${attempt.name}.${operation}`, handlerSpanOptions(attempt))
        : handled
    )
    // Not within the fiber, where it would be one more step of every call.
    fiber.addObserver((exit) => {
      if (Exit.isFailure(exit) && Cause.hasDies(exit.cause)) Effect.runForkWith(own)(reportDefects(exit.cause))
    })
    return fiber
  }
}

/**
 * A context keeps its last few additions in a list. Each call would search that list, or copy all services if it is
 * full.
 */
const flat = <R>(services: Context.Context<R>): Context.Context<R> => Context.makeUnsafe(services.mapUnsafe)

/** A handler that runs in a fiber with these services. Aborting it interrupts the fiber. */
export const effectHandler = <Question, R>(
  handle: (asked: ShardQuestion<Question>) => Effect.Effect<unknown, unknown, R>,
  services: Context.Context<R>
): Handler => {
  const fork = forkHandlersWith(services)
  return (asked, run) => {
    const handled = Effect.suspend(() => handle(typed<Question>(asked)))
    const fiber = fork(handled, run, "answer")
    fiber.addObserver((exit) => (Exit.isSuccess(exit) ? run.answer(exit.value) : run.fail(thrownBy(exit.cause))))
    return () => fiber.interruptUnsafe()
  }
}

/** No kind has encoded the end of a fiber that was interrupted. The notes keep it from passing for a declared error. */
export const thrownBy = (cause: Cause.Cause<unknown>): unknown =>
  Cause.hasInterruptsOnly(cause) ? new Annotated(Cause.squash(cause), false) : Cause.squash(cause)

/** A call is no part of the span in which its handler was registered. */
export const withoutSpan = <R>(services: Context.Context<R>): Context.Context<R> =>
  Context.getOrUndefined(services, Tracer.ParentSpan) === undefined
    ? services
    : Context.makeUnsafe(Context.omit(Tracer.ParentSpan)(services).mapUnsafe)

const FiberAccount = Context.Reference<Account | undefined>("@coterie/rebalancer/calls/FiberAccount", {
  defaultValue: () => undefined
})

/**
 * A tracer's `context` hook runs around each step of a fiber and of its children. All calls share the tracer, because
 * each new one makes Effect look up all its settings again.
 */
const charging = <R>(services: Context.Context<R>): Context.Context<R> => {
  const tracer = Context.get(services, Tracer.Tracer)
  const wrapping: WrappingTracer = {
    wrapsDefault: !hasTracer(services),
    span: (options) => tracer.span(options),
    context: (step, fiber) => {
      const previous = switchAccount(fiber.getRef(FiberAccount))
      try {
        return tracer.context === undefined ? step["~effect/Effect/evaluate"](fiber) : tracer.context(step, fiber)
      } finally {
        switchAccount(previous)
      }
    }
  }
  return Context.add(services, Tracer.Tracer, wrapping)
}
