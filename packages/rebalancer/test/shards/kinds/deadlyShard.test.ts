// @effect-diagnostics effectFnImplicitAny:off
import { TestCluster } from "@coterie/election/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema } from "effect"

import { ShardKind } from "../../../src/index.ts"

const Reports = ShardKind.make({ name: "reports", shards: 24, reply: Schema.Int })
const owners = ["a", "b", "c"]

/** The node `front` coordinates. A process dies when `kills` says so of a shard that it starts, and is then restarted. */
const start = Effect.fnUntraced(function* (kills, { downSeconds }) {
  const world = { running: new Map(), deaths: [], lines: [], second: 0 }
  const run = (node) => (shard) =>
    Effect.acquireRelease(
      Effect.sync(() => world.running.set(shard, node)),
      () => Effect.sync(() => world.running.get(shard) === node && world.running.delete(shard))
    )
  const cluster = yield* TestCluster.make({
    nodes: ["front", ...owners],
    voters: ["front"],
    layer: (node) => Reports.layer(node === "front" ? {} : { run: run(node) })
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
  [[5], 2],
  [[23], 12],
  [[2, 17], 2]
])(
  "the shards %j that end their owners are held back, if a restart takes %i s, and the others run",
  ([deadly, downSeconds]) =>
    Effect.gen(function* () {
      const world = { isFixed: false }
      const { cluster, deaths, lines, pass, running } = yield* start(
        (shard) => !world.isFixed && deadly.includes(shard),
        { downSeconds }
      )
      yield* pass(300)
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
      yield* pass(downSeconds + 1)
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
