/** State and reads as functions and promises, for `runShards` and `testShards`. */
import { untilAborted } from "@coterie/election/internal/untilAborted"
import { Effect, Predicate, Result, type Schema } from "effect"

import type { ShardRead, ShardReadOptions } from "../model/ShardRead.ts"
import type { ShardState, StateQuestion } from "../model/ShardState.ts"
import { type Reader, readOptions } from "../standbys/readCopies.ts"

/** Aborted when the result is no longer wanted. */
interface Abortable {
  readonly signal: AbortSignal
}

/** These functions load a shard's state, keep it current and read it. */
export interface StateOptions<State, Question = Schema.Json, Answer = Schema.Json> {
  /**
   * Loads the state. It may take minutes, but must not block the event loop. Its `signal` fires when the copy is
   * dropped.
   */
  readonly open: (shard: number, options: Abortable) => Promise<State> | State
  /**
   * Applies everything that was committed before this call, and returns the position, or `"reopen"` to load the state
   * again. It runs every quarter of `lease`, and when a read or the owner needs it.
   */
  readonly catchUp: (state: State, shard: number, options: Abortable) => Promise<number | "reopen"> | number | "reopen"
  /**
   * Makes the database refuse writes with a lower token. Without it, a new owner can miss a late write of the old
   * owner.
   */
  readonly fence?: ((shard: number, token: number, options: Abortable) => unknown) | undefined
  /**
   * Serves `read` at any copy. It must be synchronous, and must not change the state. `schema` does not check its
   * requests.
   */
  readonly read?: ((state: State, asked: StateQuestion<Question>) => Answer) | undefined
  /** Frees what `open` made, when the copy is dropped. `stop()` waits for it. */
  readonly close?: ((state: State, shard: number) => unknown) | undefined
}

/** Options of one read: the third argument of `read`. */
export interface ReadOptions extends ShardReadOptions {
  /** Aborts the read. */
  readonly signal?: AbortSignal | undefined
}

export interface PromiseReads<Question, Answer> {
  /**
   * Reads from the nearest copy of a key's shard that is fresh enough. It works in any process, even without `run` and
   * `state`. Rejects with `ShardReadFailed`.
   */
  readonly read: (key: string, question: Question, options?: ReadOptions) => Promise<ShardRead<Answer>>
}

const functions = { required: ["open", "catchUp"], optional: ["fence", "read", "close"] }

/** Whether a value has the functions of `StateOptions`. */
export const isStateOptions = (value: unknown): boolean =>
  Predicate.isObject(value) &&
  functions.required.every((name) => Predicate.isFunction(value[name])) &&
  functions.optional.every((name) => value[name] === undefined || Predicate.isFunction(value[name]))

/** How long `catchUp` may go on after its signal. Its state is closed only then. */
const abortTime = "1 second"

const attempt = <A>(run: (options: Abortable) => Promise<A> | A): Effect.Effect<A> =>
  Effect.suspend(() => {
    const controller = new AbortController()
    const running = (async () => run({ signal: controller.signal }))()
    const abort = Effect.promise(() => (controller.abort(), Promise.allSettled([running])))
    return Effect.onInterrupt(
      Effect.promise(() => running),
      () => Effect.timeoutOption(abort, abortTime)
    )
  })

/** The user's functions as effects. */
export const promiseState = <State, Question, Answer>(
  options: StateOptions<State, Question, Answer>
): ShardState<State> => ({
  open: (shard) =>
    Effect.acquireRelease(
      Effect.sync(() => {
        const controller = new AbortController()
        return { controller, opened: (async () => options.open(shard, { signal: controller.signal }))() }
      }),
      // An `open` that ignores its signal is closed when it ends.
      ({ controller, opened }) =>
        Effect.promise(() => {
          controller.abort()
          return opened.then(
            (state) => options.close?.(state, shard),
            () => undefined
          )
        })
    ).pipe(Effect.flatMap(({ opened }) => Effect.promise(() => opened))),
  catchUp: (state, shard) => attempt((abortable) => options.catchUp(state, shard, abortable)),
  fence: (shard, token) => Effect.promise(async (signal) => options.fence?.(shard, token, { signal })),
  ...(options.read && { read: options.read.bind(options) })
})

const abortableReadOptions = [...readOptions, "signal"]

export const promiseReads = <Question, Answer>(
  reader: Reader,
  run: <A>(effect: Effect.Effect<A>) => Promise<A> = Effect.runPromise
): PromiseReads<Question, Answer> => ({
  read: async (key, question, options) => {
    const signal = options?.signal
    const result =
      reader.refuseUnknown(key, abortableReadOptions, options) ??
      (signal?.aborted === true ? undefined : reader.readNow(key, question, options)) ??
      (await run(Effect.result(reader.read(key, question, options, signal && untilAborted(signal)))))
    if (Result.isFailure(result)) throw result.failure
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The type of answers is the user's promise.
    return result.success as ShardRead<Answer>
  }
})
