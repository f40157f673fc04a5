/** What the loop learns from failed steps and from its readings. */
import { LeaderLease, LeadershipLost } from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"

import {
  DispatchFailed,
  ElectionGate,
  makeSnapshot,
  MigrationDispatcher,
  Placement,
  Planner,
  Rebalancer,
  type SnapshotInput
} from "../src/index.ts"
import { replicasAfter } from "./support/followPlans.ts"

const many = (count: number, on: string, fields = {}) =>
  Array.from({ length: count }, () => ({ replicas: on.split(""), load: [100], ...fields }))
const nodesOf = (active: string, dead = "") =>
  (active + dead).split("").map((id) => ({ id, condition: dead.includes(id) ? "dead" : "active" }))

/** `reported` gets a shard and the number of sweeps since its move. */
const loopOver = Effect.fnUntraced(function* (
  cluster: SnapshotInput,
  { failure = {}, fails = () => false, electing = () => undefined, options = {}, reported = (shard) => shard } = {}
) {
  const seen = { sweeps: 0, moves: 0, failures: 0, log: [] }
  const movedIn = new Map()
  const read = Effect.sync(() => {
    seen.sweeps++
    const shards = cluster.shards.map((shard, id) => reported(shard, seen.sweeps - (movedIn.get(id) ?? -Infinity)))
    return makeSnapshot({ dimensions: ["load"], ...cluster, shards })
  })
  const dispatch = (move) =>
    Effect.suspend(() => {
      seen[fails(move) ? "failures" : "moves"]++
      if (fails(move)) return Effect.fail(new DispatchFailed({ move, detail: "no", ...failure }))
      cluster.shards[move.shard].replicas = replicasAfter(cluster, {
        ...move,
        from: move.source,
        to: move.target
      })
      movedIn.set(move.shard, seen.sweeps)
      return Effect.void
    })
  const services = yield* Layer.build(
    Layer.provideMerge(Rebalancer.layerPlacement(options), [
      Layer.succeed(Placement, { read }),
      Layer.succeed(MigrationDispatcher, { dispatch }),
      Planner.layer(),
      Layer.succeed(ElectionGate, { anyGroupElecting: Effect.sync(electing) }),
      Logger.layer([Logger.make(({ message }) => seen.log.push(String(message)))])
    ])
  )
  return {
    seen,
    kickAndRun: Effect.provide(
      Rebalancer.use((loop) => Effect.andThen(loop.kick, loop.run())),
      services
    ),
    countOn: (node) => cluster.shards.filter(({ replicas }) => replicas.includes(node)).length,
    /** Returns why the last sweep moved nothing. */
    sweep: (count: number) =>
      Rebalancer.use(({ sweepOnce }) => Effect.tap(sweepOnce, Effect.yieldNow)).pipe(
        Effect.repeat({ times: count - 1 }),
        Effect.map(({ action }) => action.reason),
        Effect.provide(services)
      )
  }
})

const withDeadNode = (active: string) => ({
  nodes: nodesOf(active, "a"),
  shards: [...many(10, "a"), ...many(10, "b"), ...many(10, "c")]
})

it.effect("a kick during an election is repeated before the interval is over", () =>
  Effect.gen(function* () {
    const elections = [
      { group: "g", detail: "" },
      { group: "h", detail: "" }
    ]
    const { countOn, kickAndRun } = yield* loopOver(withDeadNode("bc"), { electing: () => elections.pop() })
    yield* Effect.forkChild(kickAndRun)
    yield* Effect.repeat(TestClock.adjust("200 millis"), { times: 50 })
    assert.strictEqual(countOn("a"), 0)
  })
)

it.effect("a sweep starts no move once its lease has expired", () =>
  Effect.gen(function* () {
    const { seen, sweep } = yield* loopOver(withDeadNode("bc"))
    const check = Effect.fail(new LeadershipLost({ node: "a", term: 1, leader: undefined }))
    const reason = yield* Effect.provideService(sweep(1), LeaderLease, { check })
    assert.deepStrictEqual([reason?.detail, seen.moves], ["this node no longer leads", 0])
  })
)

describe("after failures, the loop", () => {
  it.effect("plans around a target, says so, and uses it again once it works", () =>
    Effect.gen(function* () {
      let broken = "d"
      const { countOn, seen, sweep } = yield* loopOver(withDeadNode("bcd"), {
        fails: ({ target }) => target === broken
      })
      assert.include((yield* sweep(4)).detail, "backing off from node d")
      assert.strictEqual(countOn("a"), 0)
      assert.include(seen.log.join(), "Some steps keep failing")
      yield* sweep(60)
      assert.isBelow(seen.failures, 70)
      broken = ""
      assert.strictEqual((yield* sweep(60))._tag, "balanced")
      assert.strictEqual(countOn("d"), 10)
    })
  )

  it.effect("finds the working targets among several that fail, one move at a time", () =>
    Effect.gen(function* () {
      const { countOn, sweep } = yield* loopOver(withDeadNode("bcdef"), {
        fails: ({ target }) => target > "c",
        options: { maxMovesTotal: 1 }
      })
      yield* sweep(60)
      assert.strictEqual(countOn("a"), 0)
    })
  )

  it.effect("seldom retries a shard that fails everywhere, and moves the others", () =>
    Effect.gen(function* () {
      const { countOn, seen, sweep } = yield* loopOver(withDeadNode("bcd"), {
        fails: ({ shard }) => shard === 0
      })
      assert.include((yield* sweep(60)).detail, "backing off from shard 0")
      assert.deepStrictEqual([countOn("a"), countOn("d")], [1, 9])
      assert.isBelow(seen.failures, 12)
    })
  )

  it.effect("empties a newly dead node at once, although a failing source has made its targets look broken", () =>
    Effect.gen(function* () {
      const nodes = nodesOf("bcde", "a").map((node) => Object.assign(node, "be".includes(node.id) && { limit: [1000] }))
      const { countOn, sweep } = yield* loopOver(
        { nodes, shards: nodes.flatMap(({ id }) => many(10, id)) },
        { fails: ({ source }) => source === "a" }
      )
      assert.include((yield* sweep(3)).detail, "backing off from node c, node d")
      nodes[3].condition = "dead"
      yield* sweep(2)
      assert.strictEqual(countOn("e"), 0)
    })
  )

  it.effect("forgets its backoffs when it stops leading", () =>
    Effect.gen(function* () {
      let isBroken = true
      const { countOn, kickAndRun, sweep } = yield* loopOver(withDeadNode("bc"), { fails: () => isBroken })
      yield* sweep(40)
      const term = yield* Effect.forkChild(kickAndRun)
      yield* TestClock.adjust("1 second")
      yield* Fiber.interrupt(term)
      isBroken = false
      yield* sweep(1)
      assert.strictEqual(countOn("a"), 0)
    })
  )

  it.effect("hands leadership to another follower if one refuses it", () =>
    Effect.gen(function* () {
      const { countOn, sweep } = yield* loopOver(
        { nodes: nodesOf("bcd", "a"), shards: many(1, "abc") },
        { fails: ({ target }) => target === "b" }
      )
      yield* sweep(5)
      assert.strictEqual(countOn("a"), 0)
    })
  )

  for (const flag of ["isWithdrawn", "hasOwnBackoff"])
    it.effect(`does not back off with ${flag}`, () =>
      Effect.gen(function* () {
        const { seen, sweep } = yield* loopOver(
          { nodes: nodesOf("b", "a"), shards: many(1, "a") },
          { fails: () => true, failure: { [flag]: true } }
        )
        yield* sweep(6)
        assert.strictEqual(seen.failures, 6)
      })
    )
})

describe.each([
  { column: "load", on: (node) => many(20, node) },
  { column: "followerLoad", on: (node) => many(20, `z${node}`, { followerLoad: [100] }) }
])("a $column", ({ column, on }) => {
  // z leads the shards that have followers, and takes no part in balancing.
  const clusterOf = (nodes) => ({
    nodes: [...nodes, { id: "z", condition: "suspect" }],
    shards: ["a", "b", "c"].flatMap((node) => on(node))
  })
  const withLoad = (shard, load) => ({ ...shard, [column]: [load] })

  it.effect("that restarts after a move does not overfill the target", () =>
    Effect.gen(function* () {
      const { countOn, seen, sweep } = yield* loopOver(clusterOf(nodesOf("bcd", "a")), {
        reported: (shard, age) => withLoad(shard, Math.min(100, 3 * age))
      })
      yield* sweep(60)
      assert.deepStrictEqual([countOn("d"), seen.moves], [20, 20])
    })
  )

  it.effect("that stays low after a move is believed in the end", () =>
    Effect.gen(function* () {
      const { countOn, sweep } = yield* loopOver(clusterOf(nodesOf("bcd", "a")), {
        reported: (shard, age) => withLoad(shard, age === Infinity ? 100 : 30)
      })
      yield* sweep(40)
      assert.isAbove(countOn("d"), 20)
    })
  )

  it.effect("that spikes once moves nothing", () =>
    Effect.gen(function* () {
      let hot = ""
      const { seen, sweep } = yield* loopOver(clusterOf(nodesOf("abc")), {
        reported: (shard) => withLoad(shard, shard.replicas.includes(hot) ? 200 : 100)
      })
      yield* sweep(24)
      hot = "a"
      yield* sweep(1)
      assert.strictEqual(seen.moves, 0)
      yield* sweep(2)
      assert.isAbove(seen.moves, 0, "a change that lasts counts")
    })
  )

  it.effect("that cannot be read is named instead of a balance", () =>
    Effect.gen(function* () {
      const cluster = clusterOf(nodesOf("abc"))
      cluster.shards[3][column] = [Number.NaN]
      const { sweep } = yield* loopOver(cluster)
      assert.strictEqual(
        (yield* sweep(3)).detail,
        `the ${column} of shard 3 is NaN in load, so balancing skips its nodes`
      )
    })
  )
})

it.effect("says that a dead node keeps its shards, if the only target's load cannot be read", () =>
  Effect.gen(function* () {
    const shards = [...many(2, "a"), ...many(1, "b", { load: [Number.NaN] })]
    const { sweep } = yield* loopOver({ nodes: nodesOf("b", "a"), shards })
    assert.match((yield* sweep(2)).detail, /^no node can take the shards of dead.* shard 2 is NaN/)
  })
)

describe("a huge shard moves only for a large gain", () => {
  for (const data of ["amounts", "size"])
    for (const others of ["b", "bcd"])
      it.effect(`by its ${data}, among ${others.length + 1} nodes`, () =>
        Effect.gen(function* () {
          const hasSize = data === "size"
          const shardOn = (node, size) => ({ replicas: [node], load: [size], ...(hasSize && { size }) })
          for (const [size, moves] of [
            [2800, 0],
            [1000, 1]
          ]) {
            const { seen, sweep } = yield* loopOver({
              amounts: data === "amounts" ? ["load"] : [],
              nodes: nodesOf(`a${others}`),
              shards: [shardOn("a", 3000), shardOn("a", 3000), ...others.split("").map((node) => shardOn(node, size))]
            })
            yield* sweep(15)
            assert.strictEqual(Math.sign(seen.moves), moves)
          }
        })
      )
})
