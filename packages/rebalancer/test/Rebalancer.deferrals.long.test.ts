/** Steps that the dispatcher keeps deferring, with `isWithdrawn` or `hasOwnBackoff`. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"

import {
  DispatchFailed,
  ElectionGate,
  makeSnapshot,
  makeSteadyPlanner,
  MigrationDispatcher,
  Placement,
  Planner,
  Rebalancer
} from "../src/index.ts"

const on = (nodes, load, more = {}) => ({ replicas: nodes.split(""), load: [load], ...more })
const many = (count, nodes, load) => Array.from({ length: count }, () => on(nodes, load))
const pass = (seconds) =>
  Effect.andThen(TestClock.adjust(seconds * 1000), Effect.repeat(Effect.yieldNow, { times: 20 }))

/** Node x is dead. A step takes `seconds()`, and a sweep follows every 10 s. */
const loopOver = ({
  defers = ({ shard }) => shard === 0,
  flag = "hasOwnBackoff",
  nodes,
  options = {},
  seconds = () => 0,
  settings = {},
  ...input
}) =>
  Effect.gen(function* () {
    const shards = structuredClone(input.shards)
    const tries = []
    const step = (shard, source, target) =>
      Effect.gen(function* () {
        tries.push({ shard, target })
        const millis = seconds() * 1000
        if (millis > 0) yield* Effect.sleep(millis)
        const move = { shard, group: shard, source: source ?? target, target: target ?? source }
        if (defers({ shard, target })) return yield* new DispatchFailed({ move, detail: "not now", [flag]: true })
        const others = shards[shard].replicas.filter((id) => id !== source && id !== target)
        shards[shard].replicas = target === undefined ? others : [target, ...others]
      })
    const read = Effect.sync(() =>
      makeSnapshot({ ...input, dimensions: ["bytes"], nodes: [{ id: "x", condition: "dead" }, ...nodes], shards })
    )
    const services = yield* Layer.build(
      Layer.provide(Rebalancer.layerPlacement(options), [
        Layer.succeed(Placement, { read }),
        Layer.succeed(MigrationDispatcher, {
          dispatch: ({ shard, source, target }) => step(shard, source, target),
          addReplica: ({ node, shard }) => step(shard, undefined, node),
          dropReplica: ({ node, shard }) => step(shard, node, undefined)
        }),
        Planner.layer(settings),
        ElectionGate.layerAlwaysReady
      ]).pipe(Layer.merge(Logger.layer([])))
    )
    const loop = yield* Effect.provide(Effect.service(Rebalancer), services)
    return {
      run: Effect.provide(loop.run(), services),
      sweep: (count) =>
        loop.sweepOnce.pipe(Effect.andThen(pass(10)), Effect.repeat({ times: count - 1 }), Effect.provide(services)),
      triesOf: (shard) => tries.filter((one) => one.shard === shard).length,
      homeless: () => [...shards.keys()].filter((shard) => shards[shard].replicas.every((id) => id === "x"))
    }
  })

const pair = [{ id: "a" }, { id: "b" }]

describe.each(["hasOwnBackoff", "isWithdrawn"])("a step that keeps ending with %s", (flag) => {
  const cases = {
    "the last room": { nodes: [{ id: "a", limit: [15] }], shards: [on("x", 10), on("x", 9)] },
    "a tenant's last seat": {
      nodes: [{ id: "a" }],
      shards: [on("x", 10), on("x", 9)],
      tenants: [{ perNodeMax: 1, shards: [0, 1] }]
    },
    "the room that its move would make": {
      nodes: [{ id: "a", limit: [20] }, { id: "b" }, { id: "c", attributes: ["ssd"] }],
      shards: [on("a", 15), on("x", 10), on("b", 80), on("c", 80)],
      tenants: [{ requires: ["ssd"], shards: [0] }]
    },
    "the room that its drop would make": {
      nodes: [{ id: "a", limit: [15] }, { id: "b" }],
      shards: [on("ba", 10, { wanted: 1 }), on("x", 10), on("b", 50)],
      pins: [{ shard: 0, node: "b" }]
    },
    "its target": { nodes: pair, shards: [on("b", 100), on("x", 10)], defers: ({ target }) => target === "a" },
    "the first turn of a run": {
      nodes: pair,
      shards: [on("", 13, { wanted: 1 }), on("", 20, { wanted: 1 })],
      prefersRuns: true,
      options: { maxMovesPending: 1 }
    }
  }
  for (const [kept, cluster] of Object.entries(cases))
    it.effect(`does not insist on ${kept}`, () =>
      Effect.gen(function* () {
        const { homeless, sweep } = yield* loopOver({ ...cluster, flag })
        yield* sweep(10)
        assert.notInclude(homeless(), 1)
      })
    )
})

describe("a step that keeps being deferred", () => {
  it.effect("is tried in every sweep, beside the repairs that leave it a turn", () =>
    Effect.gen(function* () {
      const { homeless, sweep, triesOf } = yield* loopOver({
        nodes: [{ id: "a", attributes: ["ssd"] }, { id: "b" }],
        shards: [on("x", 10), ...many(30, "x", 9)],
        tenants: [
          { requires: ["ssd"], shards: [0] },
          { forbids: ["ssd"], shards: Array.from({ length: 30 }, (_, i) => i + 1) }
        ],
        settings: { movesPerNode: 1, maxMoves: 100 }
      })
      yield* sweep(12)
      assert.deepStrictEqual([triesOf(0), homeless().length], [12, 19])
    })
  )

  const large = {
    "a dead node's shard": { shard: on("x", 450) },
    "a missing replica": { shard: on("", 450, { wanted: 1 }) },
    "a tenant's shard": { shard: on("d", 450), tenants: [{ forbids: ["hdd"], shards: [0] }] }
  }
  for (const [name, { shard, tenants }] of Object.entries(large))
    it.effect(`lets other moves make room for ${name}, although each plan ends before that repair`, () =>
      Effect.gen(function* () {
        const { sweep, triesOf } = yield* loopOver({
          nodes: [
            ...["a", "b", "c"].map((id) => ({ id, limit: [1000] })),
            { id: "d", condition: "suspect", attributes: ["hdd"] }
          ],
          shards: [shard, ...["a", "b", "c"].flatMap((id) => many(7, id, 100))],
          ...(tenants && { tenants }),
          defers: (step) => step.shard === 1,
          settings: { maxMoves: 1 }
        })
        yield* sweep(10)
        assert.isAbove(triesOf(1), 1)
        assert.strictEqual(triesOf(0), 1)
      })
    )

  it.effect("keeps its turn if the other moves only balance", () =>
    Effect.gen(function* () {
      const { sweep, triesOf } = yield* loopOver({
        nodes: pair,
        shards: [on("x", 10), ...many(30, "a", 9)],
        settings: { maxMoves: 1 }
      })
      yield* sweep(10)
      assert.strictEqual(triesOf(0), 10)
    })
  )

  it.effect("finds a target that has recovered, although another one is better", () =>
    Effect.gen(function* () {
      let working = ""
      const { homeless, sweep, triesOf } = yield* loopOver({
        nodes: [...pair, { id: "c" }],
        shards: [on("x", 10), on("b", 50), on("c", 100)],
        defers: ({ target }) => target !== working
      })
      yield* sweep(20)
      assert.strictEqual(triesOf(0), 20)
      working = "c"
      yield* sweep(3)
      assert.isEmpty(homeless())
    })
  )

  it.effect("gets the last room in turn with another such step", () =>
    Effect.gen(function* () {
      let working = -1
      const { homeless, sweep } = yield* loopOver({
        nodes: [{ id: "a", limit: [15] }],
        shards: [on("x", 10), on("x", 9), on("x", 8)],
        defers: ({ shard }) => shard !== working
      })
      yield* sweep(20)
      working = 2
      yield* sweep(3)
      assert.deepStrictEqual(homeless(), [0, 1])
    })
  )

  it.effect("does not start while a repair is waiting for its room and that of another slow retry", () =>
    Effect.gen(function* () {
      const nodes = [
        { id: "a", limit: [20] },
        { id: "b", condition: "suspect" }
      ]
      // After this first try, one of the two is running at each sweep.
      const firstTry = [25]
      const { sweep, triesOf } = yield* loopOver({
        nodes,
        shards: [on("x", 10), on("x", 10), on("b", 11)],
        defers: ({ shard }) => shard < 2,
        seconds: () => firstTry.pop() ?? 15
      })
      yield* sweep(10)
      nodes[1].condition = "dead"
      yield* sweep(3)
      assert.strictEqual(triesOf(2), 1)
    })
  )

  it.effect("shows the other shards which target to avoid", () =>
    Effect.gen(function* () {
      const { homeless, sweep } = yield* loopOver({
        nodes: pair,
        shards: [...many(30, "x", 1), on("b", 100)],
        defers: ({ target }) => target === "a",
        options: { maxMovesTotal: 1 }
      })
      yield* sweep(32)
      assert.isEmpty(homeless())
    })
  )

  it.effect("does not make the other repairs wait for the interval", () =>
    Effect.gen(function* () {
      const { homeless, run } = yield* loopOver({ nodes: [{ id: "a" }], shards: many(60, "x", 1) })
      yield* Effect.forkChild(run)
      yield* Effect.repeat(pass(1), { times: 45 })
      assert.deepStrictEqual(homeless(), [0])
    })
  )
})

const readingOf = (hot) =>
  makeSnapshot({
    dimensions: ["load"],
    nodes: pair,
    shards: [...many(20, "a", hot ? 200 : 100), ...many(20, "b", 100)]
  })

describe("a planner does not count a tentative snapshot as a reading", () => {
  const layers = {
    "Planner.layer": Planner.layer(),
    makeSteadyPlanner: Layer.sync(Planner, () => {
      const plan = makeSteadyPlanner()
      return { plan: (snapshot) => Effect.sync(() => plan(snapshot)) }
    })
  }
  for (const [name, layer] of Object.entries(layers))
    it.effect(name, () =>
      Effect.gen(function* () {
        const planner = yield* Planner
        for (let round = 0; round < 24; round++) yield* planner.plan(readingOf(false))
        for (let round = 0; round < 3; round++) yield* planner.plan({ ...readingOf(true), isTentative: true })
        assert.isEmpty((yield* planner.plan(readingOf(true))).moves)
      }).pipe(Effect.provide(layer))
    )
})
