/**
 * Shards for programs that do not use Effect: an async function that runs for each shard, in one process at a time.
 *
 * The options say how the processes find each other, and nothing else needs to be set up.
 */
import { untilAborted } from "@coterie/election/internal/untilAborted"
import { untilProcessStops } from "@coterie/election/internal/untilProcessStops"
import type { OptionsInput } from "@coterie/membership/internal/options"
import { layerLogger } from "@coterie/membership/internal/programLogger"
import { Cause, Deferred, Duration, Effect, Exit, Fiber, Layer, Predicate, Record, type Schema, Struct } from "effect"

import type { ShardOwner } from "./shards/model/ShardsService.ts"
import { makeClusterShards } from "./shards/node/clusterShards.ts"
import { type Handover, makeJointStop } from "./shards/node/jointStop.ts"
import { asyncAdapter, type RunFunction } from "./shards/promises/asyncAdapter.ts"
import { checkProgramOptions, type ProgramOptions } from "./shards/promises/programOptions.ts"
import { type PromiseCalls, promiseCalls } from "./shards/promises/promiseApi.ts"
import { promiseReads, type PromiseReads, type StateOptions } from "./shards/promises/promiseState.ts"
import type { ShardTypes } from "./shards/promises/QuestionTypes.ts"
import { clusterOptions, RunOptions } from "./shards/run/bootstrap.ts"
import { clusterLayer } from "./shards/run/clusterLayer.ts"
import { metricsText } from "./shards/run/metricsText.ts"

export type { CallOptions, OwnedShard, ShardCallResult } from "./shards/promises/promiseApi.ts"
export type { ProgramLogger as ShardsLogger } from "@coterie/membership/internal/programLogger"
export { shardOfKey } from "./shards/core/shardOfKey.ts"
export { ShardCallFailed } from "./shards/model/ShardCallFailed.ts"
export type { ShardCall } from "./shards/model/ShardLease.ts"
export { type ShardRead, ShardReadFailed } from "./shards/model/ShardRead.ts"
export { CatchUpFailed } from "./shards/model/ShardState.ts"
export type { OwnedShardWithState } from "./shards/promises/asyncAdapter.ts"
export type { ReadOptions, StateOptions } from "./shards/promises/promiseState.ts"
export type { StreamCall } from "./shards/streams/streamHandler.ts"
export type { SubscribeOptions } from "./shards/streams/subscribe.ts"
export { ShardsStopped } from "./shards/model/ShardsStopped.ts"

/**
 * Options of `runShards`. Set `name`, `shards`, and either `store` or `peers`. Among `peers`, a majority must be
 * running.
 */
export type RunShardsOptions<
  Question = Schema.Json,
  Answer = Schema.Json,
  Asked = Question,
  State = never,
  ReadQuestion = Schema.Json,
  ReadAnswer = Schema.Json,
  Failure = Error,
  Answers = never
> = OptionsInput<typeof RunOptions> &
  ProgramOptions<Question, Asked> & {
    /** The types of requests, responses and errors, in place of type arguments. Its value is ignored. */
    readonly types?: ShardTypes<Question, Answer, Failure, Answers> | undefined
    /** State that each shard keeps in memory. It allows at most 4,096 shards. In TypeScript, write it before `run`. */
    readonly state?: StateOptions<State, ReadQuestion, ReadAnswer> | undefined
    /**
     * The work of one shard. It may return early: the shard stays, and its handlers keep running. If it throws, it
     * starts again after a pause that grows from 1 s to 1 min. Without `run`, this process owns no shards, but can call
     * their owners.
     */
    readonly run?: RunFunction<Question, Answer, State, Answers, Asked, Failure> | undefined
    /** Hands all shards over when it is aborted. Without it, SIGTERM and SIGINT hand them over and then end the process. */
    readonly signal?: AbortSignal | undefined
  }

/** `runShards` returns this handle, through which a process finds and calls the owners of shards. */
export interface RunningShards<
  Question = Schema.Json,
  Answer = Schema.Json,
  Failure = Error,
  ReadQuestion = Schema.Json,
  ReadAnswer = Schema.Json,
  Answers = never
>
  extends PromiseCalls<Question, Answer, Failure, Answers>, PromiseReads<ReadQuestion, ReadAnswer> {
  /**
   * Returns `{ shard, owner, address, token }` for a key, without using the network, or `undefined` while no owner is
   * known.
   */
  readonly ownerOf: (key: string) => ShardOwner | undefined
  /**
   * Resolves when every shard has an owner, the standbys are warm, and each `run` of this process has returned or run
   * for 3 s. Rejects with `ShardsStopped` if the process stops first.
   */
  readonly ready: () => Promise<void>
  /**
   * Hands all shards over, and stops those that no other process can take. This process takes no more shards, but can
   * still make calls.
   */
  readonly drain: () => Promise<void>
  /**
   * Hands all shards over, lets this process's open calls end, and leaves the cluster. Resolves within twice
   * `handOver`. Later calls are `notRun`.
   */
  readonly stop: () => Promise<void>
  /** Returns the metrics of this whole process as Prometheus text. Scrape every process. */
  readonly metrics: () => string
  /**
   * Resolves when this process has left the cluster. SIGTERM and SIGINT end the process first, unless you pass `signal`
   * or listen for them.
   */
  readonly ended: Promise<void>
}

/** `ended` resolves after this multiple of `handOver` at the latest, even if a store or a socket is still closing. */
const endShare = 1.97

/**
 * A program that handles SIGTERM itself is probably finishing requests. It can go on calling until it has made no call
 * for this long.
 */
const quietTime = "2 seconds"

/** One signal stops all kinds of this process. */
const beginHandover = makeJointStop()

/**
 * Joins the cluster, and resolves once other processes can reach this one. Rejects if an option is invalid or the port
 * cannot be opened.
 *
 * The type arguments are, in order: what handlers receive, return and throw; what callers pass if `schema` transforms
 * it; the state of a shard; and what its `read` receives and returns. The option `types` names the first three, and
 * lets the rest be inferred.
 *
 * @example
 *   import { runShards } from "@coterie/rebalancer/runShards"
 *
 *   const greeter = await runShards<string, string>({
 *     name: "greeter",
 *     shards: 32,
 *     store: "sqlite:coterie.db",
 *     run: (shard, { answer }) => {
 *       answer(({ question }) => `hello ${question}, from shard ${shard}`)
 *     }
 *   })
 *   await greeter.ready()
 *   console.log(await greeter.call("acme", "Ada"))
 *   await greeter.stop()
 */
export const runShards = async <
  Question = Schema.Json,
  Answer = Schema.Json,
  Failure = Error,
  Asked = Question,
  State = never,
  ReadQuestion = Schema.Json,
  ReadAnswer = Schema.Json,
  Answers = never
>(
  input: RunShardsOptions<Question, Answer, Asked, State, ReadQuestion, ReadAnswer, Failure, Answers>
): Promise<RunningShards<Asked, Answer, Failure, ReadQuestion, ReadAnswer, Answers>> => {
  const options = checkProgramOptions("runShards", RunOptions, input, {
    signal: [(value) => Predicate.hasProperty(value, "addEventListener"), "an AbortSignal"]
  })
  const { logger, signal } = input
  const hook = signal === undefined ? untilProcessStops(2 * Duration.toMillis(options.handOver)) : undefined
  const stopCalled = Deferred.makeUnsafe<void>()
  const started = Promise.withResolvers<RunningShards<Asked, Answer, Failure, ReadQuestion, ReadAnswer, Answers>>()
  const { promise: ended, resolve: end } = Promise.withResolvers<void>()

  let handover: Handover | undefined

  const kind = { ...Struct.omit(options, Record.keys(clusterOptions)), ...asyncAdapter(input, ended) }
  const joinShards = Effect.flatMap(makeClusterShards(kind), ({ caller, leave, reader, shards }) => {
    started.resolve({
      ...promiseCalls<Asked, Answer, Failure, Answers>(caller),
      ...promiseReads(reader),
      ownerOf: (key) => Effect.runSync(shards.ownerOf(key)),
      // A rejection ends a program that awaits `ready()` at its top level, so it must not come during the handover.
      ready: () => Effect.runPromise(Effect.tapDefect(shards.ready, () => Effect.promise(() => ended))),
      drain: () => Effect.runPromise(shards.drain),
      stop: () => {
        Deferred.doneUnsafe(stopCalled, Effect.void)
        return ended
      },
      metrics: () => metricsText(),
      ended
    })
    const quiet = Effect.all([caller.quietFor(quietTime), reader.quietFor(quietTime)], { concurrency: 2 })
    const linger = Effect.raceFirst(Deferred.await(stopCalled), Effect.asVoid(quiet))
    return Effect.onInterrupt(Effect.never, () => {
      const afterOthers = handover?.awaitOthers ?? Effect.void
      return leave(hook?.programListens() === true ? Effect.andThen(afterOthers, linger) : afterOthers)
    })
  }).pipe(Effect.scoped, Effect.provide(Layer.provideMerge(clusterLayer(options), layerLogger(logger))))

  const untilEnd = Effect.gen(function* () {
    const fiber = yield* Effect.forkDetach(joinShards)
    yield* Effect.raceAllFirst([Fiber.await(fiber), Deferred.await(stopCalled), untilAborted(signal ?? hook?.signal)])
    handover = beginHandover(options.name)
    // In a later turn: `stop()` may have been called from the work that is to be interrupted.
    yield* Effect.yieldNow
    yield* Effect.timeoutOption(Fiber.interrupt(fiber), Duration.times(options.handOver, endShare))
    yield* handover.end
    const exit = fiber.pollUnsafe() ?? Exit.interrupt()
    // Does nothing once it has started.
    if (Exit.isFailure(exit)) started.reject(Cause.squash(exit.cause))
    end()
    hook?.ended()
  })
  Effect.runFork(untilEnd)
  return started.promise
}
