/** The work and the calls of shards as functions and promises, for `runShards` and `testShards`. */
import { promiseWork } from "@coterie/election/lead/promiseWork"
import { Effect, Result, type Schema, type Scope } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import type { ShardCallFailure } from "../ShardCallFailed.ts"
import { type ShardCall, ShardLease } from "../ShardLease.ts"
import type { Caller, CallResult } from "../shards/callOwner.ts"
import { RequestHandler } from "../shards/requestHandler.ts"
import type { RunShard, ShardOwn } from "../shards/shardWork.ts"
import type { ShardCallOptions } from "../ShardsService.ts"
import { promiseHandler } from "./handlers.ts"

/** One ownership of a shard by this process. */
export interface OwnedShard<Question = Schema.Json, Answer = Schema.Json> {
  /** Aborted when the shard leaves this process. Hand it to everything that waits, and return soon after: the next owner waits for you. */
  readonly signal: AbortSignal
  /** Fencing token: higher than that of every owner before. A database that keeps the highest one can refuse those who come late. */
  readonly token: number
  /** Throws `ShardLost` unless this process owns the shard at this moment, by the clock. Call it right before what only the owner may do. */
  readonly check: () => void
  /** Answers what `call` asks about the keys of this shard, in whatever process, until the shard leaves. Calls are handled concurrently. */
  readonly answer: (handler: (call: ShardCall<Question>) => Promise<Answer> | Answer) => void
}

/** How to ask the owner of a key. */
export interface CallOptions extends ShardCallOptions {
  /** Gives the call up. The handler's own `signal` is then aborted too. */
  readonly signal?: AbortSignal | undefined
}

/** One of the four outcomes of a call. */
export type ShardCallResult<Answer = Schema.Json, Failure = Error> =
  | { readonly outcome: "answered"; readonly answer: Answer }
  | ShardCallFailure<Failure>

/** Calls as promises. */
export interface PromiseCalls<Question, Answer, Failure> {
  /** Asks the owner of a key, whose handler runs at most once. Rejects with `ShardCallFailed`, whose `outcome` says whether it ran. */
  readonly call: (key: string, question: Question, options?: CallOptions) => Promise<Answer>
  /** Like `call`, but never rejects: it returns the outcome, and so the handler's error has a type. */
  readonly tryCall: (
    key: string,
    question: Question,
    options?: CallOptions
  ) => Promise<ShardCallResult<Answer, Failure>>
}

/** The calls of a caller as promises. */
export const promiseCalls = <Question, Answer, Failure>(
  caller: Caller
): PromiseCalls<Question, Answer, Failure> => {
  const start = (
    key: string,
    question: Question,
    options: CallOptions | undefined,
    onResult: (result: CallResult<Answer>) => void
  ): void => {
    const signal = options?.signal
    if (signal === undefined) return void caller.call(key, question, options, onResult)
    const onAbort = () => abort()
    signal.addEventListener("abort", onAbort)
    const abort = caller.call<Answer>(key, question, options, (result) => {
      signal.removeEventListener("abort", onAbort)
      onResult(result)
    })
  }
  return {
    call: (key, question, options) =>
      new Promise((resolve, reject) =>
        start(key, question, options, (result) =>
          Result.isSuccess(result) ? resolve(result.success) : reject(result.failure)
        )
      ),
    tryCall: (key, question, options) =>
      new Promise((resolve) => start(key, question, options, (result) => resolve(outcomeOf(result))))
  }
}

const outcomeOf = <Answer, Failure>(result: CallResult<Answer>): ShardCallResult<Answer, Failure> => {
  if (Result.isSuccess(result)) return { outcome: "answered", answer: result.success }
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The type of errors is the user's promise.
  return result.failure as ShardCallFailure<Failure>
}

/** An async function as the work of a shard. Once `ended` has resolved, a function that ignores its signal is no longer waited for. */
export const promiseShard = <Question, Answer>(
  run: (shard: number, owned: OwnedShard<Question, Answer>) => unknown,
  { ended, schema }: { readonly schema: StandardSchemaV1 | undefined; readonly ended: Promise<void> }
): RunShard<ShardOwn> =>
  Effect.fnUntraced(function* (shard) {
    const lease = yield* ShardLease
    const requests = yield* RequestHandler
    const runSync = Effect.runSyncWith(yield* Effect.context<Scope.Scope>())
    const fields = { shard, token: lease.token }
    yield* Effect.acquireRelease(Effect.logInfo("the work of a shard starts", fields), () =>
      Effect.logInfo("the work of a shard has ended", fields)
    )
    // Tells work that has returned as well.
    const leaving = yield* Effect.acquireRelease(
      Effect.sync(() => new AbortController()),
      (controller) => Effect.sync(() => controller.abort())
    )
    const { signal } = leaving
    const owned: OwnedShard<Question, Answer> = {
      signal,
      token: lease.token,
      check: () => runSync(lease.check),
      answer: (handler) => {
        // Else a run that has failed could replace the handler of the next one.
        if (!signal.aborted) runSync(requests.offer({ handler: promiseHandler(handler), schema }))
      }
    }
    yield* promiseWork(
      (interrupted) => {
        interrupted.addEventListener("abort", () => leaving.abort())
        return run(shard, owned)
      },
      (cause) => cause,
      Effect.promise(() => ended)
    ).pipe(Effect.annotateLogs({ shard }))
  })
