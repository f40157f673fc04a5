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
import { replicasAfter } from "./support/followPlans.ts"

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

/**
 * Drains node a, which leads 10 of 50 shards and follows 20. Only steps of the kind `ends` end. Counts those that leave
 * a.
 */
const sweepsOf = ({ ends, options = {}, settings = {}, sweeps, failures = 0 }) =>
  Effect.gen(function* () {
    const ids = ["a", "b", "c", "d", "e"]
    const shards = Array.from({ length: 50 }, (_, shard) => ({
      replicas: [0, 1, 2].map((copy) => ids[(shard + copy) % 5]),
      wanted: 3,
      load: [10],
      followerLoad: [shard % 5 === 0 ? 3 : 9]
    }))
    const nodes = ids.map((id) => ({ id, condition: id === "a" ? "draining" : "active" }))
    const started = []
    const dispatch = (move) =>
      Effect.suspend(() => {
        if (move.source === "a") started.push(move.kind)
        if (move.kind === "leader" && started.filter((kind) => kind === "leader").length <= failures)
          return Effect.die("no")
        if (move.kind !== ends) return Effect.never
        shards[move.shard].replicas = replicasAfter({ shards }, { ...move, from: move.source, to: move.target })
        return Effect.void
      })
    yield* Rebalancer.use(({ sweepOnce }) => Effect.andThen(sweepOnce, Effect.yieldNow)).pipe(
      Effect.repeat({ times: sweeps - 1 }),
      Effect.provide(Rebalancer.layerPlacement(options)),
      Effect.provide([
        Layer.succeed(Placement, { read: Effect.sync(() => makeSnapshot({ dimensions: ["load"], nodes, shards })) }),
        Layer.succeed(MigrationDispatcher, { dispatch }),
        Planner.layer({ movesPerNode: 2, ...settings }),
        ElectionGate.layerAlwaysReady,
        Logger.layer([])
      ])
    )
    const count = (kind) => started.filter((one) => one === kind).length
    return { handovers: count("leader"), copies: count("replica") }
  })

describe("a drained node's handovers", () => {
  it.effect("do not wait for its copies", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* sweepsOf({ ends: "leader", sweeps: 8 }), { handovers: 10, copies: 2 })
    })
  )

  it.effect.each([1, 6])("do not wait for its copies after %i failures", (failures) =>
    Effect.gen(function* () {
      const { handovers } = yield* sweepsOf({ ends: "leader", failures, sweeps: 40 })
      assert.strictEqual(handovers, 10 + failures)
    })
  )

  it.effect("do not starve its copies if they always fail", () =>
    Effect.gen(function* () {
      const { copies } = yield* sweepsOf({
        ends: "replica",
        failures: Infinity,
        options: { maxMovesTotal: 1 },
        sweeps: 80
      })
      assert.isAtLeast(copies, 20)
    })
  )

  it.effect("have movesPerNode turns of their own", () =>
    Effect.gen(function* () {
      const started = yield* sweepsOf({ ends: "never", settings: { maxMoves: 100 }, sweeps: 4 })
      assert.deepStrictEqual(started, { handovers: 2, copies: 2 })
    })
  )

  for (const limit of ["maxMovesTotal", "maxMovesPending"])
    it.effect(`go first, and count against ${limit}`, () =>
      Effect.gen(function* () {
        const started = yield* sweepsOf({
          ends: "never",
          options: { [limit]: 3 },
          settings: { maxMoves: 100 },
          sweeps: 4
        })
        assert.deepStrictEqual(started, { handovers: 2, copies: 1 })
      })
    )
})
