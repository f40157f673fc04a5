/** The two kinds of handlers that users write, async functions and effects, in the one form that `RequestHandler` runs. */
import type { NodeId } from "@coterie/membership"
import { Cause, Context, Effect, Exit, Predicate, Tracer } from "effect"

import type { ShardCall, ShardQuestion } from "../ShardLease.ts"
import { type Account, switchAccount } from "./computeTime.ts"

/** One run of a handler. It ends with exactly one of `answer` and `fail`. */
export interface HandlerRun {
  /** Where its compute time goes; undefined when that is not measured. */
  readonly account: Account | undefined
  readonly answer: (value: unknown) => void
  readonly fail: (thrown: unknown) => void
}

/** Starts to handle a question, and returns how to abort that. Never throws. */
export type Handler = (asked: ShardQuestion<unknown>, run: HandlerRun) => () => void

/** The type of questions is the user's promise, unless a schema has checked it. */
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
const typed = <Question>(asked: ShardQuestion<unknown>) => asked as ShardQuestion<Question>

/** A handler that may return a promise. Aborting it fires its `signal`. */
export const promiseHandler =
  <Question>(handle: (call: ShardCall<Question>) => unknown): Handler =>
  (asked, { answer, fail }) => {
    const call = new PromiseCall(typed<Question>(asked))
    try {
      const result = handle(call)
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

/** A handler that runs in a fiber with these services. Aborting it interrupts the fiber. */
export const effectHandler =
  <Question, R>(
    handle: (asked: ShardQuestion<Question>) => Effect.Effect<unknown, unknown, R>,
    services: Context.Context<R>
  ): Handler =>
  (asked, { account, answer, fail }) => {
    const context = account === undefined ? services : charging(services, account)
    const fiber = Effect.runForkWith(context)(Effect.suspend(() => handle(typed<Question>(asked))))
    fiber.addObserver((exit) => (Exit.isSuccess(exit) ? answer(exit.value) : fail(Cause.squash(exit.cause))))
    return () => fiber.interruptUnsafe()
  }

/** A tracer's `context` hook runs around each step of a fiber and of its children. */
const charging = <R>(services: Context.Context<R>, account: Account): Context.Context<R> => {
  const tracer = Context.get(services, Tracer.Tracer)
  return Context.add(services, Tracer.Tracer, {
    span: (options) => tracer.span(options),
    context: (step, fiber) => {
      const previous = switchAccount(account)
      try {
        return tracer.context === undefined
          ? step["~effect/Effect/evaluate"](fiber)
          : tracer.context(step, fiber)
      } finally {
        switchAccount(previous)
      }
    }
  })
}
