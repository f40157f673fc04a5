// @effect-diagnostics missingEffectContext:off
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { ShardLease } from "../../../src/index.ts"
import { makeShardWork } from "../../../src/shards/host/shardWork.ts"

const run = () => ShardLease.use((lease) => lease.answer(() => Effect.uninterruptible(Effect.never)))

it.effect.each(["handOver", "cut"])("a handler that outlasts its shard's %s no longer delays a later stop", (end) =>
  Effect.gen(function* () {
    const work = yield* makeShardWork("rooms", run, Duration.seconds(10))
    yield* work.start({ shard: 0, token: 1, leftMillis: () => Infinity })
    yield* Effect.yieldNow
    work.deliver({ name: "rooms", shard: 0, key: "k", from: "a", question: "1", waitMillis: 0 }, () => undefined)
    assert.strictEqual(work.handlers.running, 1)
    const ending = yield* Effect.forkChild(work[end](0))
    yield* TestClock.adjust("15 seconds")
    yield* Fiber.join(ending)
    assert.strictEqual(work.handlers.running, 0)
  })
)
