/**
 * Several hosts of shards in one process, for tests: no store, no ports, and no waiting for leases.
 *
 * Work, calls, values, limits and outcomes are those of `runShards`. Only the placement is simpler: shards are spread
 * evenly, at once.
 */
import { clearImmediate, setImmediate } from "node:timers"

import { NodeId } from "@coterie/membership"
import { OptionInvalid, type OptionsInput, timeProblem, withDefault } from "@coterie/membership/internal/options"
import { layerLogger } from "@coterie/membership/internal/programLogger"
import { type Array as Arr, Effect, Predicate, Scheduler, Schema } from "effect"

import { makeMemoryCluster } from "./shards/memory/memoryCluster.ts"
import { type RunEffect, startTestHost, type TestHost } from "./shards/memory/testHost.ts"
import { ShardsOptions, shardSetOptions } from "./shards/model/ShardsOptions.ts"
import { type Owned, asyncAdapter } from "./shards/promises/asyncAdapter.ts"
import { checkProgramOptions, type ProgramOptions } from "./shards/promises/programOptions.ts"
import type { StateOptions } from "./shards/promises/promiseState.ts"
import type { ShardTypes } from "./shards/promises/QuestionTypes.ts"

export type { TestHost } from "./shards/memory/testHost.ts"

const Options = Schema.Struct({
  /** As in `runShards`. Default `test`. */
  name: withDefault(shardSetOptions.name, "test"),
  shards: shardSetOptions.shards,
  /** The names of the hosts, or their number (1 to 100). Numbered hosts are called `host-1`, `host-2` and so on. Default 3. */
  hosts: withDefault(
    Schema.Union([Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 100 })), Schema.NonEmptyArray(NodeId)]),
    3
  ),
  handOver: ShardsOptions.fields.handOver
}).check(Schema.makeFilter((options) => timeProblem(options)))

/** `testShards` runs several hosts in one process, without a store or ports. */
export type TestShardsOptions<
  Question = Schema.Json,
  Answer = Schema.Json,
  Asked = Question,
  State = never,
  ReadQuestion = Schema.Json,
  ReadAnswer = Schema.Json,
  Failure = Error,
  Answers = never
> = OptionsInput<typeof Options> &
  ProgramOptions<Question, Asked> & {
    /** As in `runShards`. */
    readonly types?: ShardTypes<Question, Answer, Failure, Answers>
    /** As in `runShards`, but there are no standbys: a shard is loaded again when it moves. */
    readonly state?: StateOptions<State, ReadQuestion, ReadAnswer>
    /** As in `runShards`. It also gets `host`, the name of the host that runs the shard. */
    readonly run: (
      shard: number,
      owned: Owned<Question, Answer, State, Answers, Asked, Failure> & { readonly host: string }
    ) => unknown
  }

/** `testShards` returns this handle, through which a test controls its hosts. */
export interface TestShards<
  Question = Schema.Json,
  Answer = Schema.Json,
  Failure = Error,
  ReadQuestion = Schema.Json,
  ReadAnswer = Schema.Json,
  Answers = never
> {
  /**
   * All hosts in the order in which they were started, including those that have stopped. Each has what `runShards`
   * returns, plus `self` and `kill`.
   */
  readonly hosts: Arr.NonEmptyReadonlyArray<TestHost<Question, Answer, Failure, ReadQuestion, ReadAnswer, Answers>>
  /** The running host that owns a key. Throws while there is none. */
  readonly hostOf: (key: string) => TestHost<Question, Answer, Failure, ReadQuestion, ReadAnswer, Answers>
  /** Starts another host, and resolves when its share of the shards runs. It rejects as `testShards` does. */
  readonly add: (self?: string) => Promise<TestHost<Question, Answer, Failure, ReadQuestion, ReadAnswer, Answers>>
  /** Stops all hosts. */
  readonly stop: () => Promise<void>
}

/** Effect's default looks the global `setImmediate` up at each step, so a test's fake timers would stop every fiber. */
const scheduler = new Scheduler.MixedScheduler("async", (task) => {
  const immediate = setImmediate(task)
  return () => clearImmediate(immediate)
})

/**
 * Starts the hosts, and resolves when every shard has loaded its state and its `run` has been called. Failures are
 * retried as in `runShards`. Rejects with your last error after three attempts if a state does not load, or if `run`
 * fails for every shard. Also rejects if an option is invalid. The type arguments are those of `runShards`.
 */
export const testShards = async <
  Question = Schema.Json,
  Answer = Schema.Json,
  Failure = Error,
  Asked = Question,
  State = never,
  ReadQuestion = Schema.Json,
  ReadAnswer = Schema.Json,
  Answers = never
>(
  input: TestShardsOptions<Question, Answer, Asked, State, ReadQuestion, ReadAnswer, Failure, Answers>
): Promise<TestShards<Asked, Answer, Failure, ReadQuestion, ReadAnswer, Answers>> => {
  const options = checkProgramOptions("testShards", Options, input)
  if (!Predicate.isFunction(input.run))
    throw new OptionInvalid({ of: "testShards", option: "run", detail: "run must be a function" })
  let lastToken = 0
  const cluster = makeMemoryCluster(options, () => ++lastToken)
  const run: RunEffect = (effect) => Effect.runPromise(Effect.provide(effect, layerLogger(input.logger)), { scheduler })
  const start = (self: string) =>
    startTestHost<Asked, Answer, Failure, State, ReadQuestion, ReadAnswer, Answers>(cluster, run, {
      self,
      work: (ended) =>
        asyncAdapter<Question, Answer, State, ReadQuestion, ReadAnswer, Answers, Asked, Failure>(
          { ...input, run: (shard, owned) => input.run(shard, Object.assign(owned, { host: self })) },
          ended
        )
    })

  const [first, ...others] = namesOf(options.hosts)
  const hosts: Arr.NonEmptyArray<TestHost<Asked, Answer, Failure, ReadQuestion, ReadAnswer, Answers>> = [
    await start(first)
  ]
  const stop = async () => {
    cluster.cordonAll()
    await Promise.all(hosts.map((host) => host.stop()))
  }
  try {
    for (const self of others) hosts.push(await start(self))
    await run(Effect.andThen(cluster.rebalance, cluster.until({ stage: "called" })))
  } catch (error) {
    // The test gets no handle with which to stop the hosts.
    await stop()
    throw error
  }
  return {
    hosts,
    hostOf: (key) => {
      const owner = cluster.ownerOf(key)?.owner
      const host = hosts.findLast(({ self }) => self === owner)
      if (host === undefined) throw new Error(`no host owns ${key} at the moment`)
      return host
    },
    add: async (self = `host-${hosts.length + 1}`) => {
      const host = await start(self)
      hosts.push(host)
      await run(Effect.andThen(cluster.rebalance, cluster.until({ stage: "called", host: self })))
      return host
    },
    stop
  }
}

const namesOf = (hosts: number | Arr.NonEmptyReadonlyArray<string>): Arr.NonEmptyReadonlyArray<string> =>
  typeof hosts === "number"
    ? ["host-1", ...Array.from({ length: hosts - 1 }, (_, index) => `host-${index + 2}`)]
    : hosts
