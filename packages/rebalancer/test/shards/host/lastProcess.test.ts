/** When the last process stops, no next owner can take the calls that its running handlers make. */
// @effect-diagnostics effectFnImplicitAny:off
import { TestCluster } from "@coterie/election/testing"
import { assert, describe, expect, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, Logger, Schedule } from "effect"

import { ShardKind, ShardLease } from "../../../src/index.ts"
import { testShards } from "../../../src/testShards.ts"

const Users = ShardKind.make({ name: "users", shards: 4 })
const Rooms = ShardKind.make({ name: "rooms", shards: 4, request: ShardKind.unchecked<string>() })
const quietly = (test) => Effect.gen(test).pipe(Effect.scoped, Effect.provide(Logger.layer([])))

describe.each(["layer", "layerLocal"])("in the last process, with %s", (layer) => {
  /** Makes the calls, stops the only node while they run, and returns the time of the stop. */
  const stopDuring = Effect.fnUntraced(function* ({ calls, rooms, users }) {
    const cluster = yield* TestCluster.make({
      nodes: ["a"],
      layer: () => ShardKind.merge(Rooms[layer]({ run: () => rooms }), Users[layer]({ run: () => users }))
    })
    const services = yield* cluster.run("a", Effect.all([Users, Rooms]))
    yield* cluster.run("a", Effect.all(services.map(({ ready }) => ready)))
    const fiber = yield* Effect.forkScoped(Effect.all(calls(services[0]).map(Effect.exit), { concurrency: 10 }))
    yield* cluster.advance(100)
    const sinceMillis = yield* Clock.currentTimeMillis
    yield* cluster.stop("a")
    return { exits: yield* Fiber.join(fiber), millis: (yield* Clock.currentTimeMillis) - sinceMillis }
  })

  it.effect("running calls reach idle shards of all kinds, also through the queue of a key", () =>
    quietly(function* () {
      const { exits, millis } = yield* stopDuring({
        users: Users.answer(({ key, question }) =>
          question === "join" ? Effect.andThen(Rooms.call("hall", key), Rooms.call(key, key)) : Effect.succeed(key)
        ),
        rooms: Rooms.answer(({ question: user }) => Effect.delay(Users.call(`friend of ${user}`, "notify"), 300), {
          oneAtATime: true
        }),
        calls: (users) => ["ann", "bob", "cat"].map((user) => users.call(user, "join"))
      })
      assert.deepStrictEqual(exits, ["friend of ann", "friend of bob", "friend of cat"].map(Exit.succeed))
      assert.isBelow(millis, 2500)
    })
  )

  it.effect("`leaving` fires first, and neither a long poll nor a worker holds up the stop", () =>
    quietly(function* () {
      const worker = Effect.repeat(Effect.forkScoped(Effect.ignore(Rooms.call("hall", "worker"))), Schedule.spaced(50))
      const { exits, millis } = yield* stopDuring({
        users: Effect.andThen(
          Users.answer(() => Effect.andThen(ShardLease.leaving, Rooms.call("hall", "poll"))),
          Effect.forkScoped(worker)
        ),
        rooms: Rooms.answer(() => Effect.as(Effect.sleep(200), "no news")),
        calls: (users) => [users.call("ann", null)]
      })
      assert.deepStrictEqual(exits, [Exit.succeed("no news")])
      assert.isBelow(millis, 1500)
    })
  )

  it.effect("a handler that hangs delays the other shards by half of handOver, and the stop keeps its time", () =>
    quietly(function* () {
      const ends = []
      const noteEnd = Effect.addFinalizer(() => Effect.map(Clock.currentTimeMillis, (now) => ends.push(now)))
      const { millis } = yield* stopDuring({
        users: Effect.andThen(
          noteEnd,
          Users.answer(() => Effect.never)
        ),
        rooms: noteEnd,
        calls: (users) => [users.call("ann", null, { timeout: "1 minute" })]
      })
      const sinceMillis = (yield* Clock.currentTimeMillis) - millis
      for (const end of ends) assert.closeTo(end - sinceMillis, 5000, 500)
      assert.lengthOf(ends, 8)
      assert.closeTo(millis, 10_000, 1000)
    })
  )
})

it("when all hosts of testShards stop, a running handler still reaches the other shards", async () => {
  const started = Promise.withResolvers<void>()
  const cluster = await testShards({
    shards: 4,
    hosts: 2,
    run: (_shard, { answer, call, leaving }) =>
      answer(async ({ key, question }) => {
        if (question === null) return key
        started.resolve()
        await new Promise((resolve) => leaving.addEventListener("abort", resolve))
        return Promise.all(question.map((other) => call(other, null)))
      })
  })
  const keys = "a b c d e f g h".split(" ")
  const answer = cluster.hosts[0].call("first", keys)
  await started.promise
  await cluster.stop()
  expect(await answer).toEqual(keys)
})
