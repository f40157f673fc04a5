import { execFile } from "node:child_process"
import { promisify } from "node:util"

import { MigrationDispatcher, Placement } from "@coterie/rebalancer"
import { requireEngine, startRedisCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { Cluster } from "ioredis"

import { layerValkey, ValkeyCluster } from "../../../../src/engines/valkey/driver/valkey.ts"

const run = promisify(execFile)

describe.skipIf(!requireEngine("redis", "watching a Redis Cluster").available)("a Redis Cluster", () => {
  it.live("is watched by node, not moved, and the command for people moves its slots", () =>
    Effect.gen(function* () {
      const { primaries } = yield* startRedisCluster()
      const seeds = primaries.map(({ ports }) => `127.0.0.1:${ports["client"]}`)
      const watched = Effect.gen(function* () {
        const cluster = yield* ValkeyCluster
        const placement = yield* Placement
        yield* placement.read
        const redis = new Cluster(seeds.map((seed) => `redis://${seed}`))
        // Slot 3300, on the first node.
        yield* Effect.promise(() => Promise.all(Array.from({ length: 10_000 }, () => redis.incr("{b}"))))
        redis.disconnect()
        const { dimensions, nodes: known, shards: slots } = yield* placement.read
        const bytes = known.map((_, node) =>
          slots.replicas.reduce(
            (sum, owner, slot) => sum + (owner === node ? (slots.load[dimensions.length * slot + 1] ?? 0) : 0),
            0
          )
        )
        const busy = slots.replicas[3300] ?? -1
        assert.strictEqual(bytes.indexOf(Math.max(...bytes)), busy)

        const [source = "", target = ""] = [busy, (busy + 1) % 3].map((index) => known[index]?.id)
        const moves = [3300, 3301].map((slot) => ({ shard: slot, group: slot, source, target }))
        const [move = assert.fail("no move")] = moves
        const refused = yield* Effect.flip((yield* MigrationDispatcher).dispatch(move))
        assert.match(refused.message, /runs Redis \d+\.\d+\.\d+: slots are moved for you from Valkey 9 on/)
        assert.include(yield* cluster.obstacle, "runs Redis")

        const slotsOf = (id: string) =>
          Effect.map(cluster.shards, (all) => all.find((shard) => shard.id === id)?.slots ?? 0)
        const had = yield* slotsOf(source)
        const got = yield* slotsOf(target)
        const script = (yield* cluster.commands(moves)).join("\n")
        yield* Effect.promise(() => run("sh", ["-c", script]))
        const schedule = Schedule.spaced("50 millis")
        yield* Effect.repeat(slotsOf(source), { schedule, until: (count) => count === had - 2 })
        yield* Effect.repeat(slotsOf(target), { schedule, until: (count) => count === got + 2 })

        const again = yield* Effect.flip(Effect.tryPromise(() => run("sh", ["-c", script])))
        assert.match(String(again.cause), /already the owner[^]*slots did not move/)
      })
      yield* Effect.provide(watched, layerValkey({ nodes: seeds, window: "300 millis" }))
    }).pipe(Effect.scoped)
  )
})
