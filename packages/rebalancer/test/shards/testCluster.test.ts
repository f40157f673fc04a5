/** On the test cluster, calls and streams between shards must fail and recover as they do between real processes. */
import { TestCluster } from "@coterie/election/testing"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Logger, Schema, Stream } from "effect"

import { ShardKind } from "../../src/index.ts"

const Rooms = ShardKind.make({ name: "rooms", shards: 3, reply: Schema.String, stream: { item: Schema.String } })
const patiently = { timeout: "100 seconds" } as const

/** Each owner responds with its own id. */
const start = Effect.fnUntraced(function* (membership: "swim" | "heartbeats") {
  const seen = { hanging: 0, finalized: 0 }
  const hang = Effect.suspend(() => (seen.hanging++, Effect.never)).pipe(
    Effect.ensuring(Effect.sync(() => seen.finalized++))
  )
  const serve = (self: string) =>
    Effect.all([
      Rooms.answer(({ question }) => (question === "hang" ? hang : Effect.succeed(self))),
      Rooms.stream(() => Stream.concat(Stream.make(self), Stream.never))
    ])
  const cluster = yield* TestCluster.make({ membership, layer: (self) => Rooms.layer({ run: () => serve(self) }) })
  for (const node of ["a", "b", "c"])
    yield* cluster.run(
      node,
      Rooms.use(({ ready }) => ready)
    )
  const owner = yield* cluster.run("a", Rooms.call("key", null))
  const caller = owner === "c" ? "b" : "c"
  return { caller, cluster, owner, seen }
})

const quietly = (test) => Effect.gen(test).pipe(Effect.scoped, Effect.provide(Logger.layer([])))

describe.each(["swim", "heartbeats"] as const)("shards on a test cluster over %s", (membership) => {
  it.effect.each(["crash", "partition"])(
    "end an open call after a %s, and reopen a stream at the next owner",
    (fault) =>
      quietly(function* () {
        const { caller, cluster, owner, seen } = yield* start(membership)
        const items = []
        const read = Stream.runForEach(Rooms.subscribe("key", null, patiently), (item) =>
          Effect.sync(() => items.push(item))
        )
        yield* cluster.run(caller, Effect.forkScoped(read))
        const open = yield* cluster.run(caller, Effect.forkScoped(Effect.flip(Rooms.call("key", "hang", patiently))))
        yield* cluster.until(Effect.sync(() => seen.hanging === 1 && items.length === 1))

        yield* fault === "crash" ? cluster.crash(owner) : cluster.partition([owner])
        assert.include(yield* cluster.run(caller, Fiber.join(open)), { outcome: "unknown", code: "ownerLost" })
        const next = yield* cluster.run(caller, Rooms.call("key", null, patiently))
        assert.notStrictEqual(next, owner)
        yield* cluster.until(Effect.sync(() => items.length === 2))
        assert.deepStrictEqual(items, [owner, next])
        if (fault === "crash") assert.strictEqual(seen.finalized, 0)
      })
  )

  it.effect("deliver a call after a short partition, and a large one", () =>
    quietly(function* () {
      const { caller, cluster, owner } = yield* start(membership)
      yield* cluster.run(caller, Rooms.call("key", "x".repeat(1_000_000)))
      yield* cluster.partition([caller])
      const open = yield* cluster.run(caller, Effect.forkScoped(Rooms.call("key", null)))
      yield* cluster.advance("500 millis")
      assert.isUndefined(open.pollUnsafe())
      yield* cluster.heal
      assert.strictEqual(yield* cluster.run(caller, Fiber.join(open)), owner)
    })
  )
})
