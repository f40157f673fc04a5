import { setTimeout as sleep } from "node:timers/promises"

import { assert, it } from "@effect/vitest"
import { Context, Duration, Effect, Tracer } from "effect"

import { ShardLease } from "../../../src/index.ts"
import { OwnCaller } from "../../../src/shards/calls/OwnCaller.ts"
import { isTraced } from "../../../src/shards/calls/spans.ts"
import { makeShardWork } from "../../../src/shards/host/shardWork.ts"
import { promiseShard } from "../../../src/shards/promises/promiseApi.ts"

const computeMillis = 15
const awaitMillis = 1000

const compute = (): null => {
  for (const end = performance.now() + computeMillis; performance.now() < end;);
  return null
}

const asPromise = promiseShard(
  (_, { answer }) =>
    answer(async () => {
      compute()
      await sleep(awaitMillis)
      return compute()
    }),
  { schema: undefined, ended: Promise.resolve() }
)

const asEffect = () =>
  ShardLease.use((lease) =>
    lease.answer(() =>
      Effect.sync(compute).pipe(Effect.andThen(Effect.sleep(awaitMillis)), Effect.andThen(Effect.sync(compute)))
    )
  )

it.live.each([
  ["an async function", asPromise],
  ["an effect", asEffect]
] as const)("the time that %s computes counts, before and after it waits, and the wait does not", ([, run]) =>
  Effect.gen(function* () {
    const work = yield* makeShardWork("rooms", run, Duration.seconds(1)).pipe(
      Effect.provideService(OwnCaller, Effect.succeed({}))
    )
    const measured: Array<[number, string, number]> = []
    work.measure((...call) => measured.push(call))
    yield* work.start({ shard: 3, token: 1, leftMillis: () => Infinity })
    const attempt = { name: "rooms", shard: 3, key: "k", from: "a", question: "null", waitMillis: 60_000 }
    yield* Effect.callback((resume) => void work.deliver(attempt, () => resume(Effect.void)))
    const millis: number = measured[0][2]
    assert.deepStrictEqual(measured, [[3, "k", millis]])
    assert.isAtLeast(millis, 2 * computeMillis)
    assert.isBelow(millis, awaitMillis)
  })
)

const tellsIfTraced = () => ShardLease.use((lease) => lease.answer(() => Effect.map(Effect.context(), isTraced)))

it.live.each([
  ["without a tracer makes no spans for its own calls", Context.empty(), "false"],
  ["with a tracer makes them", Context.make(Tracer.Tracer, Context.get(Context.empty(), Tracer.Tracer)), "true"]
] as const)("a handler that is measured %s", ([, services, expected]) =>
  Effect.gen(function* () {
    const work = yield* Effect.provideContext(makeShardWork("rooms", tellsIfTraced, Duration.seconds(1)), services)
    work.measure(() => {})
    yield* work.start({ shard: 3, token: 1, leftMillis: () => Infinity })
    const attempt = { name: "rooms", shard: 3, key: "k", from: "a", question: "null", waitMillis: 60_000 }
    const reply = yield* Effect.callback((resume) => void work.deliver(attempt, (got) => resume(Effect.succeed(got))))
    assert.deepStrictEqual(reply, { _tag: "Answered", value: expected })
  })
)
