/** One host of `testShards`. */
import { Effect, type Schema } from "effect"

import type { RunningShards } from "../../runShards.ts"
import { stopTime } from "../host/leaveShards.ts"
import type { ShardOwn } from "../host/shardWork.ts"
import { ShardsStopped } from "../model/ShardsStopped.ts"
import { promiseCalls } from "../promises/promiseApi.ts"
import { promiseReads } from "../promises/promiseState.ts"
import { metricsText } from "../run/metricsText.ts"
import type { ShardCode } from "../standbys/hostWork.ts"
import type { makeMemoryCluster } from "./memoryCluster.ts"

/** One host: what `runShards` gives a process, and `kill`. */
export interface TestHost<
  Question = Schema.Json,
  Answer = Schema.Json,
  Failure = Error,
  ReadQuestion = Schema.Json,
  ReadAnswer = Schema.Json,
  Answers = never
> extends RunningShards<Question, Answer, Failure, ReadQuestion, ReadAnswer, Answers> {
  /** As in `runShards`, but rejects with the last error of your code if that has failed three times. */
  readonly ready: () => Promise<void>
  /** The name of this host. */
  readonly self: string
  /**
   * Simulates a crash, after which the other hosts take over at once. Open calls end as `unknown`, `check` throws, and
   * the work's `signal` fires.
   */
  readonly kill: () => Promise<void>
}

/** Runs an effect with the test's logger. */
export type RunEffect = <A>(effect: Effect.Effect<A>) => Promise<A>

/** Adds a host to the cluster; it gets its shards at the next `rebalance`. `work` is given the host's `ended`. */
export const startTestHost = async <Question, Answer, Failure, State, ReadQuestion, ReadAnswer, Answers>(
  cluster: ReturnType<typeof makeMemoryCluster>,
  run: RunEffect,
  { self, work }: { readonly self: string; readonly work: (ended: Promise<void>) => ShardCode<State, ShardOwn, never> }
): Promise<TestHost<Question, Answer, Failure, ReadQuestion, ReadAnswer, Answers>> => {
  const { handOver, name } = cluster.options
  const { promise: ended, resolve: end } = Promise.withResolvers<void>()
  const { beginStop, caller, close, drain, isRunning, reader } = await run(cluster.join(self, work(ended)))
  const kill = Effect.all([close, Effect.sync(end), cluster.rebalance], { discard: true })
  const endCalls = Effect.suspend(() => (cluster.hasTakers() ? caller.finish : Effect.void))
  const stop = Effect.all([beginStop, drain(), endCalls]).pipe(
    Effect.timeoutOption(stopTime(handOver)),
    Effect.andThen(kill)
  )
  const mustRun = Effect.suspend(() => (isRunning() ? Effect.void : Effect.die(new ShardsStopped({ name }))))
  const started = cluster.until({ stage: "started", host: self })
  return {
    ...promiseCalls<Question, Answer, Failure, Answers>(caller),
    ...promiseReads(reader, run),
    self,
    metrics: () => metricsText(),
    ownerOf: cluster.ownerOf,
    ready: () => run(Effect.all([mustRun, cluster.rebalance, started, mustRun], { discard: true })),
    drain: () => run(drain()),
    stop: () => run(stop),
    kill: () => run(kill),
    ended
  }
}
