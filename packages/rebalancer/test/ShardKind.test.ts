import type { Election } from "@coterie/election"
import type { Membership, PeerCalls } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Context, Deferred, Duration, Effect, Exit, Fiber, Layer, Logger, Option, Schema, Scope, Stream } from "effect"

import { ShardKind, ShardLease } from "../src/index.ts"
import { bare, BareShards } from "./support/BareShards.ts"
import { keyOfShard } from "./support/keyOfShard.ts"
import { finish, makeGround, until } from "./support/shardProcesses.ts"

class RoomFull extends Schema.TaggedError<RoomFull>()("RoomFull", { seats: Schema.Int }) {}

const Rooms = ShardKind.make({ name: "rooms", shards: 4, request: Schema.Int, reply: Schema.String, error: RoomFull })
const Users = ShardKind.make({ name: "users", shards: 4, reply: ShardKind.unchecked<string>(), error: RoomFull })

const roomsAnswering = (handler) => Effect.provide(Rooms.layerLocal({ run: () => Rooms.answer(handler) }))

const failOrDie = ({ question }) => (question === 0 ? Effect.fail : Effect.die)(new RoomFull({ seats: 8 }))

/** Each passes a call on to the other until its number is used up. */
const rooms = {
  run: () =>
    Rooms.answer(({ key, question }) =>
      question === 0 ? Effect.succeed("room") : Effect.map(Users.call(key, question - 1), (way) => `room ${way}`)
    )
}
const users = {
  run: () =>
    Users.answer(({ key, question }) =>
      question === 0 ? Effect.succeed("user") : Effect.map(Rooms.call(key, question - 1), (way) => `user ${way}`)
    )
}

describe("kinds of shards", () => {
  it.effect("each get their own calls in one context", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual([yield* Rooms.call("key", 0), yield* Users.call("key", 0)], ["room", "user"])
      assert.deepStrictEqual([(yield* Rooms).name, (yield* Users).name], ["rooms", "users"])
    }).pipe(
      Effect.provide(
        Layer.mergeAll(
          Rooms.layerLocal({ run: () => Rooms.answer(() => Effect.succeed("room")) }),
          Users.layerLocal({ run: () => Users.answer(() => Effect.succeed("user")) })
        )
      )
    )
  )

  it.effect("call each other in both directions", () =>
    Effect.map(Rooms.call("key", 3), (way) => assert.strictEqual(way, "room user room user")).pipe(
      Effect.provide(ShardKind.merge(Rooms.layerLocal(rooms), Users.layerLocal(users)))
    )
  )

  it.effect("call their own kind, and one that is built later, as soon as their work starts", () =>
    Effect.gen(function* () {
      const heard = yield* Deferred.make<string, unknown>()
      const run = Effect.fnUntraced(function* (shard: number) {
        if (shard > 0) yield* rooms.run()
        else yield* Deferred.into(Rooms.call(keyOfShard(1, 4), 1), heard)
      })
      yield* Layer.build(ShardKind.merge(Rooms.layerLocal({ run }), Users.layerLocal(users)))
      assert.strictEqual((yield* finish(Deferred.await(heard)))[1], "room user")
    })
  )

  it.effect("are refused twice in one merge, and when one is invalid the others end", () =>
    Effect.gen(function* () {
      const twice = yield* Effect.exit(
        Layer.build(ShardKind.merge(Rooms.layerLocal(rooms), Users.layerLocal(users), Rooms.layerLocal(rooms)))
      )
      assert.include(String(twice), "two layers are for shards called rooms")
      const callsAtEnd = Rooms.layerLocal({ run: () => Effect.addFinalizer(() => Effect.exit(Users.call("key", 0))) })
      const invalid = Users.layerLocal({ state: { open: () => Effect.void, catchUp: () => Effect.succeed(0) } })
      const built = yield* Effect.exit(Effect.scoped(Layer.build(ShardKind.merge(callsAtEnd, invalid))))
      assert.include(String(built), "state needs the option run")
    })
  )

  it.each([
    [{ name: "Rooms" }, "lower-case"],
    [{ shards: 0 }, "shards"],
    [{ response: Schema.String }, "response is not an option"],
    [{ stream: { items: Schema.String } }, "stream.items is not an option"],
    [{ request: { "~standard": {} } }, "request must be a schema of Effect"],
    [{ error: ShardKind.unchecked() }, "error must be a schema"]
  ])("refuse the options %o", (options, message) =>
    assert.throws(() => ShardKind.make({ name: "rooms", shards: 4, ...options }), message)
  )

  it("merge no other layers", () => assert.throws(() => ShardKind.merge(Layer.empty), "layer 1 must come straight"))
})

describe("the schemas of a kind", () => {
  it.effect("bring the handler's error to the caller, but not a defect that looks like it", () =>
    Effect.gen(function* () {
      const error = yield* Effect.flip(Rooms.call("key", 0))
      assert.instanceOf(error, RoomFull)
      assert.strictEqual(error.seats, 8)
      assert.deepInclude(yield* Effect.flip(Rooms.call("key", 1)), { _tag: "ShardCallFailed", outcome: "failed" })
    }).pipe(roomsAnswering(failOrDie))
  )

  it.effect.each(["call", "subscribe"])("keep a declared error of a %s out of the log, but not a defect", (how) => {
    const logged = []
    const run = () =>
      Effect.all([Rooms.answer(failOrDie), Rooms.stream((asked) => Stream.fromEffect(failOrDie(asked)))])
    const ask = (question: number) =>
      finish(
        Effect.flip(how === "call" ? Rooms.call("key", question) : Stream.runDrain(Rooms.subscribe("key", question)))
      )
    const warnings = () => logged.filter((message) => message.includes("a handler failed"))
    return Effect.gen(function* () {
      assert.instanceOf((yield* ask(0))[1], RoomFull)
      yield* finish(Effect.sleep("1 second"))
      assert.isEmpty(warnings())
      yield* ask(1)
      yield* until(() => warnings().length > 0, "the warning")
    }).pipe(
      Effect.provide(
        Layer.provide(
          Rooms.layerLocal({ run }),
          Logger.layer([Logger.make(({ message }) => logged.push(String(message)))])
        )
      )
    )
  })

  it.effect("refuse a wrong request before it is sent, and a wrong reply as a call that has run", () =>
    Effect.gen(function* () {
      assert.deepInclude(yield* Effect.flip(Rooms.call("key", 0.5)), { outcome: "notRun", code: "invalidQuestion" })
      const failure = yield* Effect.flip(Rooms.call("key", 1))
      assert.deepInclude(failure, { outcome: "unknown", code: "invalidAnswer" })
      assert.include(failure.detail, "Expected string")
    }).pipe(roomsAnswering(() => Effect.succeed(7)))
  )

  it.effect("do not report a handler's own call that did not run as if the handler had not run", () =>
    Effect.map(Effect.flip(Rooms.call("key", 1)), (failure) =>
      assert.nestedInclude(failure, { outcome: "failed", "error.code": "invalidQuestion" })
    ).pipe(roomsAnswering(({ key }) => Rooms.call(key, 0.5)))
  )

  class Seat extends Schema.Class<Seat>("Seat")({ row: Schema.BigInt, since: Schema.Date }) {}
  it.effect.each([
    [Seat, new Seat({ row: 7n, since: new Date(5) })],
    [
      Schema.Struct({ a: Schema.Option(Schema.Date), b: Schema.Duration }),
      { a: Option.some(new Date(5)), b: Duration.seconds(3) }
    ],
    [Schema.ReadonlyMap(Schema.String, Schema.Option(Schema.Int)), new Map([["a", Option.none()]])],
    [Schema.FiniteFromString, 7],
    [Schema.Uint8Array, new Uint8Array([1, 2])],
    [Schema.Void, undefined],
    [ShardKind.unchecked(), new Set([1n])]
  ])("carry values of every type through calls, streams and reads (%#)", ([type, value]) => {
    const both = { request: type, reply: type }
    const Echo = ShardKind.make({ name: "echo", shards: 1, ...both, stream: { request: type, item: type }, read: both })
    const received = []
    const echo = ({ question }) => (received.push(question), question)
    const layer = Echo.layerLocal({
      state: { open: () => Effect.void, catchUp: () => Effect.succeed(0), read: (_, asked) => echo(asked) },
      run: () =>
        Effect.all([
          Echo.answer((asked) => Effect.succeed(echo(asked))),
          Echo.stream((asked) => Stream.make(echo(asked)))
        ])
    })
    return Effect.gen(function* () {
      yield* (yield* Echo).ready
      const returned = [
        yield* Echo.call("key", value),
        ...(yield* Stream.runCollect(Echo.subscribe("key", value))),
        (yield* Echo.read("key", value)).answer
      ]
      assert.deepStrictEqual([...received, ...returned], Array(6).fill(value))
    }).pipe(Effect.provide(layer))
  })

  it.effect("bring a stream's error to its reader", () =>
    Effect.map(Effect.flip(Stream.runDrain(Rooms.subscribe("key", null))), (error) =>
      assert.instanceOf(error, RoomFull)
    ).pipe(Effect.provide(Rooms.layerLocal({ run: () => Rooms.stream(() => Stream.fail(new RoomFull({ seats: 8 }))) })))
  )
})

/** Three voters on the test clock. Returns a function that starts one of them with a layer. */
const makeNodes = Effect.gen(function* () {
  const { ground } = yield* makeGround(["a", "b", "c"])
  const scope = yield* Scope.make("parallel")
  yield* Effect.addFinalizer(() => finish(Scope.close(scope, Exit.void)))
  return Effect.fnUntraced(function* <A>(
    self: string,
    layer: Layer.Layer<A, never, Election | Membership | PeerCalls>
  ) {
    const own = yield* Scope.fork(scope, "sequential")
    const context = yield* Scope.provide(Layer.build(Layer.provide(layer, ground(self))), own)
    const run = <X, E>(effect: Effect.Effect<X, E, A>) =>
      Effect.map(finish(Effect.provide(effect, context)), ([, result]) => result)
    return { context, run, stop: Scope.close(own, Exit.void) }
  })
})

describe("a kind in a cluster", () => {
  it.effect("serves and calls the same shards as a process without schemas does", () =>
    Effect.gen(function* () {
      const Visit = Schema.Struct({ at: Schema.Date, by: Schema.NonEmptyString })
      const Visits = ShardKind.make({ name: "visits", shards: 4, request: Visit, reply: Visit, error: RoomFull })
      const handler =
        (by) =>
        ({ question }) =>
          question.by === "crowd" ? Effect.fail(new RoomFull({ seats: 8 })) : Effect.succeed({ at: question.at, by })
      const start = yield* makeNodes
      const untyped = yield* start(
        "a",
        BareShards.layer({ name: "visits", shards: 4, run: () => bare.answer(handler("a")) })
      )
      const typed = yield* start("b", Visits.layer({ run: () => Visits.answer(handler("b")) }))
      const client = yield* start("c", Visits.layer())
      yield* client.run(Visits.use(({ ready }) => ready))

      const at = new Date(5)
      const keys = [0, 1, 2, 3].map((shard) => keyOfShard(shard, 4))
      const owners = yield* client.run(Effect.forEach(keys, (key) => Visits.use(({ ownerOf }) => ownerOf(key))))
      assert.deepStrictEqual(new Set(owners.map(({ owner }) => owner)), new Set(["a", "b"]))
      for (const [index, key] of keys.entries()) {
        const reply = { at, by: owners[index].owner }
        assert.deepStrictEqual(yield* untyped.run(bare.call(key, { at, by: "ann" })), reply)
        const { error } = yield* untyped.run(Effect.flip(bare.call(key, { at, by: "crowd" })))
        assert.instanceOf(error, Error)
        assert.deepInclude(error, { name: "RoomFull", _tag: "RoomFull", seats: 8 })
        for (const node of [typed, client]) {
          assert.deepStrictEqual(yield* node.run(Visits.call(key, { at, by: "ann" })), reply)
          assert.instanceOf(yield* node.run(Effect.flip(Visits.call(key, { at, by: "crowd" }))), RoomFull)
        }
      }
      const checked = keys[owners.findIndex(({ owner }) => owner === "b")]
      const refusal = yield* untyped.run(Effect.flip(bare.call(checked, { at, by: "" })))
      assert.strictEqual(refusal.outcome, "notRun")
      assert.include(refusal.detail, `["by"]`)
    })
  )

  it.effect.each([
    ["its own shard", "room"],
    ["another kind", "user"]
  ])("lets a handler call %s while its process is stopping", ([, expected]) =>
    Effect.gen(function* () {
      let isWaiting = false
      const run = () =>
        Rooms.answer(
          Effect.fnUntraced(function* ({ question }) {
            if (question === 0) return "room"
            isWaiting = true
            yield* Effect.andThen(ShardLease.leaving, Effect.sleep("1 second"))
            return expected === "room" ? yield* Rooms.call(keyOfShard(0, 4), 0) : yield* Users.call("key", 0)
          })
        )
      const start = yield* makeNodes
      const layer = ShardKind.merge(Rooms.layer({ run }), Users.layer(users))
      const names = ["a", "b", "c"]
      const nodes = yield* Effect.forEach(names, (self) => start(self, layer))
      yield* nodes[0].run(Rooms.use(({ ready }) => ready))
      const { owner } = yield* Context.get(nodes[0].context, Rooms).ownerOf(keyOfShard(0, 4))
      const caller = nodes[owner === "a" ? 1 : 0]
      const calling = yield* Effect.forkChild(Context.get(caller.context, Rooms).call(keyOfShard(0, 4), 1))
      yield* until(() => isWaiting, "the handler runs")
      yield* finish(nodes[names.indexOf(owner)].stop)
      assert.strictEqual(yield* Fiber.join(calling), expected)
    })
  )
})
