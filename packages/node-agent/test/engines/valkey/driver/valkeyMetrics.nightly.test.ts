import { Placement, type PlannedMove } from "@coterie/rebalancer"
import { requireEngine } from "@coterie/tools-engines"
import { assert, describe, layer } from "@effect/vitest"
import { Duration, Effect, Fiber, Schedule } from "effect"

import { samples, withOwnMetrics } from "../../../../../rebalancer/test/support/world.ts"
import { layerValkey } from "../../../../src/engines/valkey/driver/valkey.ts"
import { client, dispatchAll, Engine, quick, seeds, world } from "./servers.ts"

const { available } = requireEngine("valkey", "metrics of slots that move")

/** The slots of "b" and of "a", on two primaries. */
const slots = { a: 15_495, b: 3300 }

const write = Effect.fn(function* (tag: keyof typeof slots, count: number) {
  const redis = yield* client
  const names = Array.from({ length: count }, (_, index) => `{${tag}}${index}`)
  yield* Effect.promise(() => Promise.all(names.map((name) => redis.set(name, "1"))))
})

/** Moves the slot of "b" to the next primary. */
const moveOn = Effect.gen(function* () {
  const { nodes, shards } = yield* (yield* Placement).read
  const owner = shards.replicas[slots.b] ?? -1
  const [source = "", target = ""] = [owner, (owner + 1) % nodes.length].map((index) => nodes[index]?.id)
  return { shard: slots.b, group: slots.b, source, target } satisfies PlannedMove
})

/** Sends a command to the primary that owns the slot of "b". */
const atSource = Effect.fn(function* (...[name, ...words]: [string, ...ReadonlyArray<string>]) {
  const { command, primaries } = yield* Engine
  for (const node of primaries) {
    const listed = yield* command(node, "CLUSTER", "SLOT-STATS", "SLOTSRANGE", String(slots.b), String(slots.b))
    if (Array.isArray(listed) && listed.length > 0) yield* command(node, name, ...words)
  }
})

/** Has the source take 100 ms for each key that it copies, and ends that together with the migration under way. */
const copySlowly = atSource("CONFIG", "SET", "rdb-key-save-delay", "100000")
const cancel = Effect.andThen(
  atSource("CONFIG", "SET", "rdb-key-save-delay", "0"),
  atSource("CLUSTER", "CANCELSLOTMIGRATIONS")
)

const until = (metric: string, labels: string) =>
  Effect.repeat(samples(metric), {
    schedule: Schedule.spaced("20 millis"),
    until: (counts) => counts[labels] === 1
  })
const copying = until("migration_steps_begun_total", "engine=valkey,step=copy")

describe.skipIf(!available)("the metrics of slots that move", () => {
  layer(world, { excludeTestServices: true, timeout: Duration.seconds(60) })((it) => {
    it.effect("count every step, and compare what the slots carry with what was expected of them", () =>
      Effect.gen(function* () {
        yield* write("b", 12_000)
        yield* write("a", 4000)
        assert.deepStrictEqual(yield* dispatchAll([yield* moveOn]), [])
        const each = Object.fromEntries(
          ["prepare", "copy", "hand_over", "confirm"].map((step) => [`engine=valkey,step=${step}`, 1])
        )
        assert.deepStrictEqual(yield* samples("migration_steps_begun_total"), each)
        assert.deepStrictEqual(yield* samples("migration_step_seconds"), each)
        assert.deepStrictEqual(yield* samples("migration_aborts_total"), {})

        // With the slot came three quarters of all keys. Now it has half of them.
        yield* write("a", 12_000)
        yield* (yield* Placement).read
        const errors = yield* samples("migration_prediction_error_ratio")
        assert.approximately(errors["engine=valkey,dim=keys"] ?? 9, 0.5 / 0.75 - 1, 0.001)
      }).pipe(withOwnMetrics)
    )

    it.effect("name the step and the reason when slots stay", () =>
      Effect.gen(function* () {
        yield* copySlowly
        const moving = yield* Effect.forkChild(dispatchAll([yield* moveOn]))
        yield* copying
        yield* cancel
        assert.deepStrictEqual(yield* Fiber.join(moving), [], "it is tried again")
        assert.deepStrictEqual(yield* samples("migration_aborts_total"), {
          "engine=valkey,step=copy,reason=cancelled": 1
        })
      }).pipe(withOwnMetrics)
    )

    it.effect("count a migration that an agent had begun before it was killed", () =>
      Effect.gen(function* () {
        yield* copySlowly
        const move = yield* moveOn
        const killed = Effect.provide(dispatchAll([move]), layerValkey({ nodes: seeds(yield* Engine), ...quick }))
        yield* Effect.raceFirst(killed, copying)
        assert.deepStrictEqual(yield* samples("migration_resumes_total"), {})

        const resumed = yield* Effect.forkChild(dispatchAll([move]))
        yield* until("migration_resumes_total", "engine=valkey,step=copy")
        yield* cancel
        assert.deepStrictEqual(yield* Fiber.join(resumed), [])
      }).pipe(withOwnMetrics)
    )
  })
})
