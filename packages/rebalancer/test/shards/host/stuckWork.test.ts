import { assert, it } from "@effect/vitest"
import { Duration, Effect, Latch, Logger } from "effect"
import { TestClock } from "effect/testing"

import { ShardLease } from "../../../src/index.ts"
import { makeShardWork } from "../../../src/shards/host/shardWork.ts"

it.effect("work that hangs before it answers is logged and reported once a call has come, until it answers", () => {
  const logged = []
  return Effect.gen(function* () {
    const lock = yield* Latch.make()
    const run = () =>
      Effect.andThen(
        lock.await,
        ShardLease.use((lease) => lease.answer(() => Effect.succeed(1)))
      )
    const work = yield* makeShardWork("rooms", run, Duration.seconds(1))
    yield* work.start({ shard: 3, token: 1, leftMillis: () => Infinity })
    yield* TestClock.adjust("1 minute")
    assert.deepStrictEqual([work.failing(), logged], [[], []])

    work.deliver({ name: "rooms", shard: 3, key: "k", from: "a", question: "null", waitMillis: 1000 }, () => {})
    yield* TestClock.adjust("11 seconds")
    assert.deepInclude(work.failing()[0], { shard: 3, failures: 0 })
    assert.match(logged.join(), /^a shard answers no calls: run has not called answer\(\) in 10 s/)

    yield* lock.open
    yield* TestClock.adjust("1 second")
    assert.isEmpty(work.failing())
  }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => logged.push(message[0]))])))
})
