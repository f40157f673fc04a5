/** How long calls, stops and restarts take, on the test clock. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Clock, Context, Data, Effect, Exit, Fiber, Layer, Schema } from "effect"
import { TestClock } from "effect/testing"

import { ShardLease } from "../../../src/index.ts"
import { bare, BareShards } from "../../support/BareShards.ts"
import { keyOfShard } from "../../support/keyOfShard.ts"
import { count, finish, makeShardsCluster, until } from "../../support/shardProcesses.ts"

const handOverMillis = 2000

/** `a` runs all shards, `b` only calls, and `c` joins when a test says so. */
const startWith = Effect.fnUntraced(function* (run: unknown) {
  const cluster = yield* makeShardsCluster(["a", "b", "c"], 1)
  const owner = yield* cluster.start("a", { run, handOver: handOverMillis })
  const { shards: caller } = yield* cluster.start("b")
  yield* finish(caller.ready)
  return { cluster, owner, caller }
})

const answering = (handler: Parameters<ShardLease["Service"]["answer"]>[0]) => () =>
  ShardLease.use((lease) => lease.answer(handler))

describe("a stop", () => {
  it.effect("gives all work its whole handOver although calls hang, and ends within twice that", () =>
    Effect.gen(function* () {
      let asked = 0
      const finishedAsOwner: Array<number> = []
      const { caller, cluster, owner } = yield* startWith((shard) =>
        Effect.gen(function* () {
          const lease = yield* ShardLease
          yield* Effect.addFinalizer(() =>
            Effect.sleep(handOverMillis - 50).pipe(
              Effect.andThen(lease.check),
              Effect.map(() => finishedAsOwner.push(shard)),
              Effect.ignore
            )
          )
          yield* lease.answer(() =>
            Effect.andThen(
              Effect.sync(() => asked++),
              Effect.never
            )
          )
        })
      )
      const calls = yield* Effect.forkChild(
        Effect.forEach(
          Array.from({ length: count }, (_, shard) => keyOfShard(shard, count)),
          (key) => Effect.flip(caller.call(key, null, { timeout: "1 hour" })),
          { concurrency: "unbounded" }
        )
      )
      yield* until(() => asked === count, "a call to hang at every shard")
      yield* cluster.start("c", { run: () => Effect.void })
      const [took] = yield* finish(owner.end())
      assert.isBelow(took, 2 * handOverMillis)
      assert.lengthOf(finishedAsOwner, count)
      const [, failures] = yield* finish(Fiber.join(calls))
      assert.deepStrictEqual([...new Set(failures.map(({ outcome }) => outcome))], ["unknown"])
    })
  )

  it.effect("does not wait for finalizers that never end", () =>
    Effect.gen(function* () {
      const { owner } = yield* startWith(() => Effect.addFinalizer(() => Effect.never))
      const [took] = yield* finish(owner.end())
      assert.isBelow(took, 2 * handOverMillis)
    })
  )

  it.effect("of the last process does not let its work wait for an owner that cannot come", () =>
    Effect.gen(function* () {
      const codes = new Set<string | undefined>()
      let shards: BareShards["Service"]
      const callOnce = Effect.suspend(() => Effect.orDie(Effect.flip(shards.call("key", null, { timeout: "1 hour" }))))
      const { owner } = yield* startWith(() =>
        Effect.addFinalizer(() => Effect.map(callOnce, ({ code }) => codes.add(code)))
      )
      shards = owner.shards
      const [took] = yield* finish(owner.end())
      assert.isBelow(took, handOverMillis / 2)
      assert.deepStrictEqual([...codes], ["noOwner"])
    })
  )

  it.effect("releases who waits for ready", () =>
    Effect.gen(function* () {
      const cluster = yield* makeShardsCluster(["a", "b", "c"])
      const { end, shards } = yield* cluster.start("a", { run: () => Effect.void })
      const ready = yield* Effect.forkChild(shards.ready)
      yield* finish(end())
      const exit = yield* Fiber.await(ready)
      assert.include(Exit.isFailure(exit) && String(Cause.squash(exit.cause)), "has stopped taking part")
    })
  )
})

describe("a drain", () => {
  const startCounting = Effect.gen(function* () {
    const running = new Set<number>()
    const started = yield* startWith((shard) =>
      Effect.acquireRelease(
        Effect.sync(() => running.add(shard)),
        () => Effect.sync(() => running.delete(shard))
      )
    )
    return { ...started, running }
  })

  it.effect("stops the shards of the last process", () =>
    Effect.gen(function* () {
      const { owner, running } = yield* startCounting
      const [took] = yield* finish(owner.shards.drain)
      assert.isBelow(took, handOverMillis)
      assert.strictEqual(running.size, 0)
    })
  )

  it.effect("ends in a process that is cut off", () =>
    Effect.gen(function* () {
      const { cluster, owner, running } = yield* startCounting
      yield* cluster.start("c", { run: () => Effect.void })
      yield* until(() => running.size === count / 2, "c to get its share")
      yield* cluster.cutOff("a")
      yield* finish(owner.shards.drain)
      assert.strictEqual(running.size, 0)
    })
  )
})

describe("a timeout", () => {
  it.effect("of many minutes is honoured", () =>
    Effect.gen(function* () {
      const { caller } = yield* startWith(answering(() => Effect.as(Effect.sleep("90 seconds"), "done")))
      const [, answer] = yield* finish(caller.call("key", null, { timeout: "10 minutes" }))
      assert.strictEqual(answer, "done")
    })
  )

  it.effect("bounds the wait for an owner, which is 5 s by default", () =>
    Effect.gen(function* () {
      const { caller, owner } = yield* startWith(answering(() => Effect.succeed(null)))
      yield* finish(owner.shards.drain)
      for (const timeout of [300, undefined, 20_000]) {
        const [took, failure] = yield* finish(Effect.flip(caller.call("key", null, { timeout })))
        assert.closeTo(took, timeout ?? 5000, 20)
        assert.deepInclude(failure, { outcome: "notRun", code: "noOwner" })
      }
    })
  )
})

it.effect("the pause before a restart grows, and shrinks again after a healthy run", () =>
  Effect.gen(function* () {
    const pauses: Array<number> = []
    let failedAt: number | undefined
    const work = Effect.gen(function* () {
      if (failedAt !== undefined) pauses.push((yield* Clock.currentTimeMillis) - failedAt)
      if (pauses.length === 4) yield* Effect.sleep("61 seconds")
      failedAt = yield* Clock.currentTimeMillis
      return yield* Effect.fail("the disk is full")
    })
    yield* Layer.build(BareShards.layerLocal({ name: "rooms", shards: 1, run: () => work }))
    while (pauses.length < 5) yield* TestClock.adjust("1 second")
    for (const [index, expected] of [1000, 2000, 4000, 8000, 1000].entries())
      assert.closeTo(pauses[index], expected, expected / 5 + 1)
  })
)

class NoFunds extends Data.TaggedError("NoFunds")<{ readonly missing: bigint }> {}

it.effect("values and errors keep their types, also over a transport without streams", () =>
  Effect.gen(function* () {
    const Withdrawal = Schema.Struct({ amount: Schema.BigInt })
    const { caller } = yield* startWith(() =>
      bare.answer(
        ({ question: { amount } }) =>
          amount > 10n ? Effect.fail(new NoFunds({ missing: amount - 10n })) : Effect.succeed(new Date(7)),
        { schema: Schema.toStandardSchemaV1(Withdrawal) }
      )
    )
    const call = (question: typeof Withdrawal.Type) =>
      finish(Effect.provide(Effect.result(bare.call("key", question)), Context.make(BareShards, caller))).pipe(
        Effect.map(([, result]) => (result._tag === "Success" ? result.success : result.failure))
      )
    assert.deepStrictEqual(yield* call({ amount: 1n }), new Date(7))
    assert.nestedInclude(yield* call({ amount: 15n }), {
      outcome: "failed",
      "error._tag": "NoFunds",
      "error.missing": 5n
    })
    assert.include(yield* call({ amount: "all" as never }), { outcome: "notRun", code: "invalidQuestion" })
  })
)
