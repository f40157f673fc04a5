// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off missingEffectError:off
import { TestCluster } from "@coterie/election/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Latch, Logger, Schema, Stream, SubscriptionRef } from "effect"

import { ShardKind } from "../../../src/index.ts"

const Boards = ShardKind.make({ name: "boards", shards: 1, stream: { item: Schema.String } })

/** The owner's board changes once a second. The reader waits for `take` after each item. */
const start = Effect.fnUntraced(function* (reader, take, padding = 0) {
  const world = { open: 0, opened: 0, reopenings: 0, taken: [] }
  const run = Effect.fnUntraced(function* () {
    const board = yield* SubscriptionRef.make(0)
    yield* Effect.forkScoped(
      Effect.forever(
        Effect.delay(
          SubscriptionRef.update(board, (n) => n + 1),
          1000
        )
      )
    )
    yield* Boards.stream(() => {
      world.open++
      world.opened++
      return SubscriptionRef.changes(board).pipe(
        Stream.map((version) => String(version).padEnd(padding)),
        Stream.ensuring(Effect.sync(() => world.open--))
      )
    })
  })
  const cluster = yield* TestCluster.make({
    nodes: ["owner", "web", "other"],
    layer: (node) => Boards.layer(node === "owner" ? { run } : {})
  })
  yield* cluster.run(
    reader,
    Boards.use(({ ready }) => ready)
  )
  const items = Boards.subscribe("plan", null, { onReopen: Effect.sync(() => void world.reopenings++) })
  const read = Stream.runForEach(items, (item) => Effect.suspend(() => (world.taken.push(Number(item)), take)))
  yield* cluster.run(reader, Effect.forkScoped(read))
  return Object.assign(world, { cluster })
})

const quietly = Effect.provide(Logger.layer([]))

it.effect.each([
  ["web", 0],
  ["web", 100_000],
  ["owner", 0]
])("the stream of a reader on %s that stalls is closed, and reopens when it returns (%i bytes)", ([reader, padding]) =>
  Effect.gen(function* () {
    const isAwake = Latch.makeUnsafe()
    const world = yield* start(reader, isAwake.await, padding)
    yield* world.cluster.advance("55 seconds")
    assert.strictEqual(world.open, 1)
    yield* world.cluster.advance("13 seconds")
    assert.strictEqual(world.open, 0)
    yield* world.cluster.advance("20 seconds")
    assert.strictEqual(world.opened, 1)
    yield* Effect.andThen(isAwake.open, world.cluster.advance("2 seconds"))
    assert.deepInclude(world, { open: 1, opened: 2, reopenings: 1 })
    assert.isAtLeast(world.taken.at(-1), 88)
  }).pipe(quietly)
)

it.effect("a slow reader keeps its stream, although it has not used up its window for minutes", () =>
  Effect.gen(function* () {
    const world = yield* start("web", Effect.sleep("50 seconds"), 5000)
    yield* world.cluster.advance("160 seconds")
    assert.deepInclude(world, { open: 1, opened: 1, taken: [0, 1, 2, 3].map((step) => world.taken[0] + step) })
  }).pipe(quietly)
)
