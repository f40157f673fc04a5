import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"

import {
  ElectionGate,
  makeSnapshot,
  MigrationDispatcher,
  Overrides,
  Placement,
  Planner,
  Rebalancer
} from "../src/index.ts"

const pass = (seconds) =>
  Effect.repeat(Effect.andThen(TestClock.adjust("1 second"), Effect.repeat(Effect.yieldNow, { times: 10 })), {
    times: seconds - 1
  })

/** Drains node a, which has 40 shards. `copy` runs before each move takes effect. */
const drain = Effect.fnUntraced(function* (settings: object, copy = (_name) => Effect.void) {
  const owners = new Map(Array.from({ length: 40 }, (_, shard) => [`s${shard}`, "a"]))
  const read = Effect.sync(() =>
    makeSnapshot({
      dimensions: ["bytes"],
      nodes: [{ id: "a" }, { id: "b" }],
      shards: Array.from(owners, ([name, owner]) => ({ name, replicas: [owner], load: [1] }))
    })
  )
  const dispatch = ({ name, target }) => Effect.map(copy(name), () => owners.set(name, target))
  const services = yield* Rebalancer.layerRun.pipe(
    Layer.provide(Rebalancer.layerPlacement()),
    Layer.provideMerge([
      Layer.succeed(Placement, { read }),
      Layer.succeed(MigrationDispatcher, { dispatch }),
      Planner.layer(settings),
      ElectionGate.layerAlwaysReady,
      Overrides.layerMemory,
      Logger.layer([])
    ]),
    Layer.build
  )
  const decide = (decision) =>
    Effect.provide(
      Overrides.use((overrides) => overrides.decide(decision)),
      services
    )
  yield* decide({ _tag: "drain", node: "a" })
  return { owners, decide, left: () => [...owners.keys()].filter((name) => owners.get(name) === "a") }
})

describe("a drain", () => {
  it.effect("that takes several plans waits neither for the interval nor for the end of a pause", () =>
    Effect.gen(function* () {
      const { decide, left } = yield* drain({})
      yield* decide({ _tag: "pause", untilMillis: 1e9 })
      yield* pass(40)
      assert.isEmpty(left())
    })
  )

  it.effect("gets past shards whose moves always fail", () =>
    Effect.gen(function* () {
      const broken = ["s0", "s1", "s38", "s39"]
      const { left } = yield* drain({ maxMoves: 2 }, (name) =>
        broken.includes(name) ? Effect.die("unreadable") : Effect.void
      )
      yield* pass(150)
      assert.deepStrictEqual(left(), broken)
    })
  )

  it.effect("recognizes its running moves after the shards' ids have shifted", () =>
    Effect.gen(function* () {
      const started = []
      const { owners } = yield* drain({}, (name) => (started.push(name), Effect.never))
      yield* pass(35)
      owners.delete(started[0])
      yield* pass(150)
      assert.deepStrictEqual([started.length, new Set(started).size], [40, 40])
    })
  )
})
