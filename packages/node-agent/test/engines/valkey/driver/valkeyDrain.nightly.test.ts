/** The loop drains a real primary, with a dispatcher that defers every move that it cannot make. */
import { Overrides, Planner, Rebalancer } from "@coterie/rebalancer"
import { requireEngine } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schedule, Stream } from "effect"

import { ValkeyCluster } from "../../../../src/engines/valkey/driver/valkey.ts"
import { client, Engine, world } from "./servers.ts"

const loop = Rebalancer.layerPlacement({ maxMovesPending: 16_384 }).pipe(
  Layer.provide(Planner.layer({ maxMoves: 16_384, movesPerNode: 16_384 })),
  Layer.provideMerge([world, Overrides.layerMemory, Logger.layer([])])
)

describe.skipIf(!requireEngine("valkey", "a drain with a failing target").available)("a drain of Valkey", () => {
  it.live(
    "moves all slots to the working target while the other one keeps failing",
    () =>
      Effect.gen(function* () {
        const servers = yield* Engine
        const cluster = yield* ValkeyCluster
        const redis = yield* client
        const names = Array.from({ length: 3000 }, (_, index) => `key-${index}`)
        yield* Effect.promise(() => Promise.all(names.map((name) => redis.set(name, name))))
        const shards = yield* cluster.shards
        const [drained, working, failing] = servers.primaries.map(
          ({ ports }) => shards.find(({ primary }) => primary === `127.0.0.1:${ports["client"]}`).id
        )
        const countSlots = Effect.map(cluster.shards, (all) =>
          [drained, working, failing].map((id) => all.find((shard) => shard.id === id)?.slots ?? 0)
        )
        const before = yield* countSlots
        // The target refuses the source's connection for a migration, and looks healthy otherwise.
        yield* servers.command(servers.primaries[2], "ACL", "SETUSER", "default", "-cluster|syncslots")
        const events = []
        yield* cluster.events.pipe(
          Stream.runForEach(({ _tag }) => Effect.sync(() => events.push(_tag))),
          Effect.forkScoped({ startImmediately: true })
        )

        yield* (yield* Overrides).decide({ _tag: "drain", node: drained })
        const after = yield* (yield* Rebalancer).sweepOnce.pipe(
          Effect.andThen(countSlots),
          Effect.repeat({ schedule: Schedule.spaced("200 millis"), until: ([left]) => left === 0 })
        )

        assert.deepStrictEqual(after, [0, before[0] + before[1], before[2]])
        assert.include(events, "MigrationFailed")
        assert.deepStrictEqual(yield* Effect.promise(() => Promise.all(names.map((name) => redis.get(name)))), names)
      }).pipe(Effect.scoped, Effect.provide(loop)),
    90_000
  )
})
