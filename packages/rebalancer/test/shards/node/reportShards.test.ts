import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Logger, Stream } from "effect"
import { TestClock } from "effect/testing"

import { ShardLease } from "../../../src/index.ts"
import { metricsText } from "../../../src/shards/run/metricsText.ts"
import { bare } from "../../support/BareShards.ts"
import { finish, makeShardsCluster, until } from "../../support/shardProcesses.ts"

const nodes = ["a", "b", "c"]

const pass = (seconds: number) =>
  Effect.forEach(Array.from({ length: seconds * 10 }), () => TestClock.adjust("100 millis"), {
    discard: true
  })

describe("what hosts report", () => {
  it.effect("spreads shards by a load of the user's, whatever that function does for other shards", () =>
    Effect.gen(function* () {
      const cluster = yield* makeShardsCluster(nodes)
      const owners = new Map<number, string>()
      let hot: ReadonlyArray<number> = []
      const load = (shard: number) => {
        if (hot.includes(shard)) return { connections: 500 }
        if (shard % 3 === 0) throw new Error("not measured")
        return shard % 3 === 1 ? Number.NaN : { connections: 1 }
      }
      for (const self of nodes) {
        const run = (shard: number) => Effect.sync(() => void owners.set(shard, self))
        // On the test clock the event loop is always busy.
        yield* cluster.start(self, { run, load, expect: 3, backpressureCpu: 1 })
      }
      yield* until(() => owners.size === 12, "all shards run")
      hot = [...owners.keys()].filter((shard) => owners.get(shard) === "a").slice(0, 3)
      yield* pass(75)
      assert.sameMembers(
        hot.map((shard) => owners.get(shard)),
        nodes
      )
    })
  )

  it.effect("shows open streams as a load", () =>
    Effect.gen(function* () {
      const cluster = yield* makeShardsCluster(["a"])
      const { stream } = bare
      const { directory, shards } = yield* cluster.start("a", { run: () => stream(() => Stream.never) })
      yield* finish(shards.ready)
      for (const key of ["x", "y"]) yield* Effect.forkChild(Stream.runDrain(shards.subscribe(key, null)))
      yield* until(() => metricsText().includes('coterie_shards_streams{space="rooms"} 2'), "two open streams")
      yield* pass(3)
      const [kind] = yield* directory.spaces
      assert.nestedInclude(kind, { "dimensions[2]": "streams", "processes[0].loads[2]": 2 })
    })
  )

  it.effect(
    "shows the share of calls in which each process's handlers failed, for a minute, and leaves it active",
    () =>
      Effect.gen(function* () {
        const cluster = yield* makeShardsCluster(["a"])
        const handlers: Record<string, Effect.Effect<null>> = {
          good: Effect.succeed(null),
          bad: Effect.die("broken"),
          slow: Effect.never
        }
        const run = () => ShardLease.use((lease) => lease.answer(({ key }) => handlers[key] ?? Effect.never))
        const { directory, shards } = yield* cluster.start("a", { run })
        yield* finish(shards.ready)
        for (const key of ["good", "bad", "bad", "bad", "slow"])
          yield* finish(Effect.exit(shards.call(key, null, { timeout: "1 second" })))
        yield* pass(3)
        const [kind] = yield* directory.spaces
        assert.deepNestedInclude(kind, {
          "processes[0].condition": "active",
          "processes[0].recentCalls": { handled: 4, failed: 3 }
        })
        assert.notNestedProperty(kind, "processes[0].isFailing")
        assert.include(metricsText(), 'coterie_shards_failed_calls_ratio{space="rooms"} 0.75')
        yield* pass(62)
        assert.notNestedProperty(yield* directory.spaces, "[0].processes[0].recentCalls")
        assert.include(metricsText(), 'coterie_shards_failed_calls_ratio{space="rooms"} 0\n')
      })
  )

  it.effect("counts a stream once, when it ends or its reader leaves", () =>
    Effect.gen(function* () {
      const cluster = yield* makeShardsCluster(["a"])
      const streams: Record<string, Stream.Stream<unknown>> = {
        ends: Stream.make(1),
        endless: Stream.concat(Stream.make(1), Stream.never),
        throws: Stream.die("broken"),
        unsendable: Stream.make(() => 1)
      }
      const run = () => bare.stream(({ key }) => streams[key] ?? Stream.empty)
      const { directory, shards } = yield* cluster.start("a", { run })
      yield* finish(shards.ready)
      for (const key of Object.keys(streams)) {
        const items = Stream.take(shards.subscribe(key, null), key === "endless" ? 1 : 2)
        yield* finish(Effect.exit(Stream.runDrain(items)))
      }
      yield* pass(3)
      const [kind] = yield* directory.spaces
      assert.deepNestedInclude(kind, { "processes[0].recentCalls": { handled: 4, failed: 2 } })
    })
  )

  it.effect("warns of a handler's failure at once, and of further ones once a minute", () => {
    const lines: Array<string> = []
    const logger = Logger.make(({ cause, logLevel, message }) => {
      const text = JSON.stringify(message)
      if (text.includes("handler"))
        lines.push(`${logLevel} ${/"failures":\d+/.exec(text)?.[0]} ${String(Cause.squash(cause))}`)
    })
    return Effect.gen(function* () {
      const cluster = yield* makeShardsCluster(["a"])
      const { shards } = yield* cluster.start("a", {
        run: () => ShardLease.use((lease) => lease.answer(({ key }) => Effect.die(new Error(key))))
      })
      yield* finish(shards.ready)
      for (const key of ["first", "second", "third"]) {
        yield* finish(Effect.exit(shards.call(key, null)))
        yield* pass(1)
      }
      assert.deepEqual(lines, ['Warn "failures":1 Error: first'])
      yield* pass(125)
      assert.deepEqual(lines.slice(1), ['Warn "failures":2 Error: third'])
    }).pipe(Effect.provide(Logger.layer([logger])))
  })

  it.effect("shows a shard as failing, with the count and the last error, until it has run for a while", () =>
    Effect.gen(function* () {
      const cluster = yield* makeShardsCluster(["a"])
      let attempts = 0
      const run = (shard: number) =>
        shard === 2 && ++attempts <= 3 ? Effect.die(new Error(`record ${attempts} cannot be read`)) : Effect.never
      const { directory } = yield* cluster.start("a", { run })
      yield* until(() => attempts === 3, "three failures")
      yield* pass(3)
      const [, [kind]] = yield* finish(directory.spaces)
      assert.strictEqual(kind.failing?.count, 1)
      assert.include(kind.failing?.shards[0], { shard: 2, owner: "a", failures: 3 })
      const [, { sentences }] = yield* finish(directory.explain({ which: { shard: 2 } }))
      assert.match(sentences.join("\n"), /failing, 3 times in a row.*record 3 cannot be read/)
      assert.include(metricsText(), 'coterie_shards_failing{space="rooms"} 1')
      yield* pass(70)
      const [, [healed]] = yield* finish(directory.spaces)
      assert.notProperty(healed, "failing")
      assert.include(metricsText(), 'coterie_shards_failing{space="rooms"} 0')
    })
  )
})
