// @effect-diagnostics effectFnImplicitAny:off
import { leaderTask } from "@coterie/election"
import { TestCluster } from "@coterie/election/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schema } from "effect"

import { ShardKind } from "../../../src/index.ts"

const Reports = ShardKind.make({ name: "reports", shards: 24, reply: Schema.Int })
const owners = ["a", "b", "c"]

/** A process dies when `kills` says so of a shard that it starts, and is then restarted. */
const start = Effect.fnUntraced(function* (kills, { downSeconds, workers = owners, voters = ["front"] }) {
  const world = { running: new Map(), deaths: [], lines: [], second: 0 }
  const run = (node) => (shard) =>
    Effect.acquireRelease(
      Effect.sync(() => world.running.set(shard, node)),
      () => Effect.sync(() => world.running.get(shard) === node && world.running.delete(shard))
    )
  const cluster = yield* TestCluster.make({
    nodes: [...new Set(["front", ...voters, ...workers])],
    voters,
    layer: (node) =>
      workers.includes(node)
        ? Layer.merge(voters.includes(node) ? leaderTask(Effect.never) : Layer.empty, Reports.layer({ run: run(node) }))
        : Reports.layer()
  }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => world.lines.push(JSON.stringify(message)))])))
  yield* cluster.run(
    "front",
    Reports.use(({ ready }) => ready)
  )
  const pass = Effect.fnUntraced(function* (seconds) {
    for (const end = world.second + seconds; world.second < end; world.second++) {
      for (const node of new Set(
        [...world.running].filter(([shard, node]) => kills(shard, node)).map(([, node]) => node)
      )) {
        world.deaths.push({ node, second: world.second })
        for (const [shard, owner] of world.running) if (owner === node) world.running.delete(shard)
        yield* cluster.crash(node)
      }
      for (const { node, second } of world.deaths) if (world.second === second + downSeconds) yield* cluster.start(node)
      yield* cluster.advance("1 second")
    }
  })
  return Object.assign(world, { cluster, pass })
})

it.effect.each([
  [[5], { downSeconds: 2 }],
  [[23], { downSeconds: 12 }],
  [[2, 17], { downSeconds: 2 }],
  [[5], { downSeconds: 2, voters: owners }],
  [[20], { downSeconds: 2, voters: ["front", "web", "a"], workers: ["a"] }]
])(
  "the shards %j that end their owners are held back with %j, and the others run",
  ([deadly, layout]) =>
    Effect.gen(function* () {
      const world = { isFixed: false }
      const { cluster, deaths, lines, pass, running } = yield* start(
        (shard) => !world.isFixed && deadly.includes(shard),
        layout
      )
      yield* pass(400)
      const before = deaths.length
      let goodSeconds = 0
      for (let second = 0; second < 100; second++) {
        yield* pass(1)
        if (running.size === Reports.shards - deadly.length) goodSeconds++
      }
      assert.isAtMost(deaths.length - before, deadly.length)
      assert.isAtLeast(goodSeconds, 70)
      const named = lines
        .filter((line) => line.includes("owners of a shard die"))
        .map((line) => JSON.parse(line)[1].shard)
      // With several, the search may pause a harmless shard on its way.
      assert.sameMembers([...new Set(named)].slice(deadly.length > 1 ? -deadly.length : 0), deadly)

      // A deploy can go on while a shard is held back.
      world.isFixed = true
      yield* pass(layout.downSeconds + 1)
      yield* Effect.andThen(
        cluster.restart("a"),
        cluster.run(
          "a",
          Effect.timeout(
            Reports.use(({ ready }) => ready),
            "20 seconds"
          )
        )
      )
      while (running.size < Reports.shards) yield* pass(5)
    }),
  120_000
)

it.effect("an owner that is cut off again and again has not died, and gets all its shards back", () =>
  Effect.gen(function* () {
    const { cluster, lines, pass, running } = yield* start(() => false, { workers: ["a"] })
    for (let round = 0; round < 5; round++) {
      yield* Effect.andThen(cluster.partition(["a"]), pass(10))
      yield* Effect.andThen(cluster.heal, pass(6))
      assert.strictEqual(running.size, Reports.shards)
    }
    assert.notMatch(lines.join(), /owners/)
  })
)
