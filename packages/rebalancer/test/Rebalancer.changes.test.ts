/** The loop over clusters that change under it, and with steps that never succeed. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Layer, Logger } from "effect"

import { ElectionGate, makeSnapshot, MigrationDispatcher, Placement, Planner, Rebalancer } from "../src/index.ts"
import { replicasAfter } from "./support/followPlans.ts"

const many = (count: number, on: string, fields = {}) =>
  Array.from({ length: count }, () => ({ replicas: on.split(""), load: [1], ...fields }))
const countOn = ({ shards }, node) => shards.filter(({ replicas }) => replicas.includes(node)).length

/** Returns a function that sweeps so many times. */
const loopOver = Effect.fnUntraced(function* (
  cluster: Partial<Parameters<typeof makeSnapshot>[0]>,
  { methods = {}, onRead = () => {}, options = {} } = {}
) {
  const read = Effect.sync(() => (onRead(), makeSnapshot({ dimensions: ["bytes"], ...cluster })))
  const dispatch = (move) =>
    Effect.sync(() => {
      cluster.shards[move.shard].replicas = replicasAfter(cluster, {
        ...move,
        from: move.source,
        to: move.target
      })
    })
  const services = yield* Layer.build(
    Layer.provideMerge(Rebalancer.layerPlacement(options), [
      Layer.succeed(Placement, { read }),
      Layer.succeed(MigrationDispatcher, { dispatch, ...methods }),
      Planner.layer(),
      ElectionGate.layerAlwaysReady,
      Logger.layer([])
    ])
  )
  return (count: number) =>
    Rebalancer.use(({ sweepOnce }) => Effect.tap(sweepOnce, Effect.yieldNow)).pipe(
      Effect.repeat({ times: count - 1 }),
      Effect.provide(services)
    )
})

describe("a dead node is emptied although a drop", () => {
  const fails = Effect.fail(new Cause.UnknownError(undefined, "unreachable"))
  for (const [name, drop, { limit, options, tenants }] of [
    ["always fails, with maxMovesTotal", fails, { options: { maxMovesTotal: 1 } }],
    ["always fails, on nodes with room", fails, { limit: [100] }],
    ["hangs, on nodes with room", Effect.never, { limit: [100] }],
    ["of another tenant hangs", Effect.never, { tenants: [{ shards: [0], perNodeMax: 1 }] }]
  ])
    it.effect(name, () =>
      Effect.gen(function* () {
        const cluster = {
          nodes: [
            { id: "a", limit },
            { id: "b", limit },
            { id: "c", condition: "dead" }
          ],
          shards: [...many(1, "abc", { wanted: 2 }), ...many(4, "ac", { wanted: 2 })],
          tenants
        }
        yield* (yield* loopOver(cluster, { methods: { dropReplica: () => drop }, options }))(20)
        assert.strictEqual(countOn(cluster, "c"), 1)
      })
    )
})

describe("a drained node hands a tenant's shard over to a follower", () => {
  for (const { name, on, pending } of [
    { name: "while a drop of the tenant hangs there", on: "cdb", pending: [] },
    { name: "while another copy of the tenant leaves that node", on: "cb", pending: [{ shard: 0, from: "b", to: "d" }] }
  ])
    it.effect(name, () =>
      Effect.gen(function* () {
        const cluster = {
          nodes: [{ id: "a", condition: "draining" }, { id: "b" }, { id: "c" }, { id: "d" }],
          shards: [...many(1, on, { wanted: 2 }), ...many(1, "ab")],
          tenants: [{ shards: [0, 1], perNodeMax: 2 }],
          pending
        }
        yield* (yield* loopOver(cluster, { methods: { dropReplica: () => Effect.never } }))(1)
        assert.strictEqual(cluster.shards[1].replicas[0], "b")
      })
    )
})

describe("the loop", () => {
  for (const limit of ["maxMovesTotal", "maxMovesPending"])
    it.effect(`counts a former leader's pending moves against ${limit}`, () =>
      Effect.gen(function* () {
        const cluster = {
          nodes: [{ id: "a", condition: "draining" }, { id: "b" }],
          shards: many(9, "a"),
          pending: [0, 1].map((shard) => ({ shard, from: "a", to: "b" }))
        }
        yield* (yield* loopOver(cluster, { options: { [limit]: 3 } }))(1)
        assert.strictEqual(countOn(cluster, "b"), 1)
      })
    )

  it.effect("makes no extra handovers when the reading shows those that have yet to return", () =>
    Effect.gen(function* () {
      const cluster = { nodes: [{ id: "a" }, { id: "b" }], shards: many(12, "ab", { followerLoad: [0] }) }
      const dispatch = ({ shard, source, target }) => {
        cluster.shards[shard].replicas = [target, source]
        return Effect.never
      }
      yield* (yield* loopOver(cluster, { methods: { dispatch } }))(8)
      assert.lengthOf(
        cluster.shards.filter(({ replicas }) => replicas[0] === "b"),
        6
      )
    })
  )

  for (const [name, change] of Object.entries({
    "a shard is created": (shards) => shards.unshift({ name: `s${shards.length}`, replicas: ["b"], load: [0] }),
    "the shards come in another order": (shards) => shards.push(shards.shift())
  }))
    it.effect(`balances although ${name} in every reading`, () =>
      Effect.gen(function* () {
        const shards = [...many(30, "a"), ...many(10, "b")]
        for (const [id, shard] of shards.entries()) Object.assign(shard, { name: `s${id}`, load: [1 + id / 1000] })
        const cluster = { nodes: [{ id: "a" }, { id: "b" }], shards }
        yield* (yield* loopOver(cluster, { onRead: () => void change(shards) }))(20)
        assert.isAtMost(countOn(cluster, "a"), 22)
      })
    )

  const ids = [...many(12, "a").keys()]
  for (const [name, obstacle] of Object.entries({
    "a limit is lifted": { nodes: [{ id: "a" }, { id: "b", limit: [0] }] },
    "pins are removed": { pins: ids.map((shard) => ({ shard, node: "a" })) },
    "shards have rested": { resting: ids },
    "a tenant may spread": { tenants: [{ shards: ids, nodesMax: 1 }] }
  }))
    it.effect(`balances once ${name}`, () =>
      Effect.gen(function* () {
        const free = { nodes: [{ id: "a" }, { id: "b" }], pins: [], resting: [], tenants: [] }
        const cluster = { ...free, ...obstacle, shards: many(12, "a") }
        const sweep = yield* loopOver(cluster)
        yield* sweep(5)
        assert.strictEqual(countOn(cluster, "b"), 0)
        Object.assign(cluster, free)
        yield* sweep(5)
        assert.strictEqual(countOn(cluster, "b"), 6)
      })
    )
})
