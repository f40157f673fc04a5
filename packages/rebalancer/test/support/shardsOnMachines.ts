// @effect-diagnostics effectFnImplicitAny:off
/** Shards in a test cluster whose processes can die alone. The test fails if a shard runs twice. */
import { TestCluster } from "@coterie/election/testing"
import { assert } from "@effect/vitest"
import { Clock, Effect, Logger } from "effect"

import { ShardKind } from "../../src/index.ts"

export const Rooms = ShardKind.make({ name: "rooms", shards: 12 })

/** All nodes share one machine, unless `machines` says otherwise. The smallest voter coordinates. */
export const startOnMachines = Effect.fnUntraced(function* ({
  nodes = ["a", "b", "c"],
  machines = {},
  own = {},
  kind = Rooms,
  ...options
} = {}) {
  const running = new Map()
  const doubled = []
  const lines = []
  const run = (node) => (shard) =>
    Effect.acquireRelease(
      Effect.sync(() => {
        if (running.has(shard)) doubled.push(`${shard} at ${running.get(shard)} and ${node}`)
        running.set(shard, node)
      }),
      () => Effect.sync(() => running.get(shard) === node && running.delete(shard))
    ).pipe(Effect.andThen(kind.answer(() => Effect.succeed(node))))
  const cluster = yield* TestCluster.make({
    nodes,
    machines: { ...Object.fromEntries(nodes.map((node) => [node, "m"])), ...machines },
    layer: (node) => kind.layer(node === "front" ? {} : { run: run(node), ...own }),
    ...options
  }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(JSON.stringify(message)))])))
  yield* Effect.addFinalizer(() => Effect.sync(() => assert.deepStrictEqual(doubled, [])))
  const shardsAt = (node) => [...running].filter(([, owner]) => owner === node).map(([shard]) => shard)
  const end = (how) => (node) =>
    Effect.map(cluster[how](node), () => shardsAt(node).forEach((shard) => running.delete(shard)))
  /** Returns the seconds until every shard runs. */
  const untilAllRun = Effect.gen(function* () {
    const before = yield* Clock.currentTimeMillis
    yield* cluster.until(Effect.sync(() => running.size === kind.shards))
    return ((yield* Clock.currentTimeMillis) - before) / 1000
  })
  const settle = Effect.andThen(untilAllRun, cluster.advance("13 seconds"))
  return { cluster, kill: end("kill"), crash: end("crash"), lines, running, settle, shardsAt, untilAllRun }
})
