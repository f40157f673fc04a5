/** A rolling deploy adds a field to each kind of message, and a later one removes it. */
// @effect-diagnostics missingEffectContext:off
import { TestCluster } from "@coterie/election/testing"
import { assert, describe, it } from "@effect/vitest"
import { DateTime, Effect, Logger, Metric, Schema, type Scope, Stream, Tracer } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { ShardKind } from "../../../src/index.ts"

const at = DateTime.makeUnsafe(0)
const patiently = { timeout: "30 seconds" }

const messageWith = (hasField) =>
  Schema.Struct({
    at: Schema.optionalKey(Schema.DateTimeUtc),
    ...(hasField && { dryRun: Schema.optionalKey(Schema.Boolean) })
  })

const first = (stream) => Effect.map(Stream.runCollect(stream), ([item]) => item)

/** Each handler sends back what it got, with the field if its release has it. `at` makes a message travel with notes. */
const release = (hasField, options = {}, Message = messageWith(hasField)) => {
  const runs = []
  const handle = (request) => Effect.sync(() => (runs.push(request), { ...request, ...(hasField && { dryRun: true }) }))
  const rpcs = RpcGroup.make(
    Rpc.make("Call", { payload: Message, success: Message }),
    Rpc.make("Watch", { payload: Message, success: Message, stream: true })
  )
  const Entities = ShardKind.make({
    name: "entities",
    shards: 1,
    rpcs: options.onExcessProperty === undefined ? rpcs : rpcs.annotateRpcs(Rpc.ParseOptions, options)
  })
  const messages = { request: Message, reply: Message, stream: { request: Message, item: Message } }
  const Plain = ShardKind.make({ name: "plain", shards: 1, ...messages, ...options })
  const entity = { Call: handle, Watch: (request) => Stream.fromEffect(handle(request)) }
  const servePlain = Effect.andThen(
    Plain.answer(({ question }) => handle(question)),
    Plain.stream(({ question }) => entity.Watch(question))
  )
  return {
    runs,
    owner: ShardKind.merge(
      Entities.layer({ run: () => Entities.entities(() => Effect.succeed(entity)) }),
      Plain.layer({ run: () => servePlain })
    ),
    caller: ShardKind.merge(Entities.layer({}), Plain.layer({})),
    send: (request) =>
      Effect.all(
        [
          Entities.client("ann", patiently).Call(request),
          first(Entities.client("ann").Watch(request, patiently)),
          Plain.call("ann", request, patiently),
          first(Plain.subscribe("ann", request, patiently))
        ],
        { mode: "result" }
      )
  }
}

const between = (caller, owner, request): Effect.Effect<ReadonlyArray<object>, never, Scope.Scope> =>
  TestCluster.make({ layer: (self) => (self === "c" ? caller.caller : owner.owner) }).pipe(
    Effect.flatMap((cluster) => cluster.run("c", caller.send(request))),
    Effect.provide(Logger.layer([]))
  ) as never

describe.each([{}, { at }])("a field beside %j", (rest) => {
  it.effect("is refused by name, and nothing runs, if only the caller has it", () =>
    Effect.gen(function* () {
      const owner = release(false)
      for (const { failure } of yield* between(release(true), owner, { ...rest, dryRun: true })) {
        assert.deepStrictEqual([failure.outcome, failure.code], ["notRun", "invalidQuestion"])
        assert.include(failure.message, "dryRun")
      }
      assert.isEmpty(owner.runs)
    })
  )

  it.effect.each([
    ["the caller has it, but does not send it", release(true), release(false), rest],
    ["only the owner has it, and puts it into replies and items", release(false), release(true), rest],
    [
      "the owner has waived the check",
      release(true),
      release(false, { onExcessProperty: "ignore" }),
      { ...rest, dryRun: true }
    ]
  ])("does no harm if %s", ([, caller, owner, request]) =>
    Effect.gen(function* () {
      for (const { success } of yield* between(caller, owner, request)) assert.deepStrictEqual(success, rest)
    })
  )
})

it.effect.each([
  ["an empty struct", Schema.Struct({})],
  ["void", Schema.Void]
])("the first field of a request that was %s is refused too", ([, Message]) =>
  Effect.gen(function* () {
    const owner = release(false, {}, Message)
    for (const { failure } of yield* between(release(true), owner, { dryRun: true }))
      assert.deepStrictEqual([failure.outcome, failure.message.includes("dryRun")], ["notRun", true])
    assert.isEmpty(owner.runs)
  })
)

const call = (rpc, reply?): Effect.Effect<unknown, Error> => {
  const kind = ShardKind.make({ name: "users", shards: 1, rpcs: RpcGroup.make(rpc) })
  const run = () => kind.entities(() => Effect.succeed({ Get: () => Effect.succeed(reply) }))
  return Effect.provide(kind.client("ann").Get(), [kind.layerLocal({ run }), Logger.layer([])]) as never
}

describe("an annotation of effect/rpc", () => {
  it.live("ParseOptions applies to replies too", () =>
    Effect.gen(function* () {
      const rpc = Rpc.make("Get", { success: Schema.Struct({ name: Schema.String }) })
      const strict = rpc.annotate(Rpc.ParseOptions, { onExcessProperty: "error" })
      assert.include((yield* Effect.flip(call(strict, { name: "Ann", nick: "a" }))).message, "nick")
    })
  )

  it.live.each([
    ["none", []],
    ["client", ["client"]],
    ["server", ["server"]],
    ["both", ["client", "server"]]
  ])("TracingEnabled %s decides which side has a span", ([sides, expected]) =>
    Effect.gen(function* () {
      const spans = []
      const tracer = Tracer.make({ span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1] })
      yield* Effect.withTracer(call(Rpc.make("Get").annotate(Rpc.TracingEnabled, sides)), tracer)
      assert.sameMembers(
        spans.filter(({ name }) => name === "users.Get").map(({ kind }) => kind),
        expected
      )
    })
  )

  it("is refused on the group, where it would have no effect", () => {
    const rpcs = RpcGroup.make(Rpc.make("Get")).annotate(Rpc.TracingEnabled, "none")
    assert.throws(() => ShardKind.make({ name: "users", shards: 1, rpcs }), /use annotateRpcs/)
  })
})

const showsWith = (item) => {
  const success = Schema.Struct(Object.fromEntries(Object.keys(item).map((field) => [field, Schema.Int])))
  const Shows = ShardKind.make({
    name: "shows",
    shards: 1,
    rpcs: RpcGroup.make(Rpc.make("Watch", { success, stream: true }))
  })
  const handlers = { Watch: () => Stream.concat(Stream.make(item), Stream.never) }
  return { Shows, owner: Shows.layer({ run: () => Shows.entities(() => Effect.succeed(handlers)) }) }
}

it.effect("an open stream goes on at a new owner whose items have a new field", () =>
  Effect.gen(function* () {
    const layers = { a: showsWith({ free: 9 }), b: showsWith({ free: 8, price: 30 }), c: showsWith({ free: 0 }) }
    const layer = (node) => (node === "c" ? layers.c.Shows.layer() : layers[node].owner)
    const cluster = yield* TestCluster.make({ voters: ["c"], stopped: ["b"], layer })
    const items = []
    const watch = layers.c.Shows.client("hamlet").Watch(undefined, patiently)
    yield* cluster.run("c", Effect.forkScoped(Stream.runForEach(watch, (item) => Effect.sync(() => items.push(item)))))
    yield* cluster.until(Effect.sync(() => items.length === 1))
    yield* Effect.andThen(cluster.start("b"), cluster.stop("a"))
    yield* cluster.until(Effect.sync(() => items.length === 2))
    assert.deepStrictEqual(items, [{ free: 9 }, { free: 8 }])
  }).pipe(Effect.provide(Logger.layer([])))
)

describe("a kind that a deploy removes", () => {
  const [Rooms, Polls] = ["rooms", "polls"].map((name) => ShardKind.make({ name, shards: 4 }))

  it.effect.each([
    ["no longer counts after an orderly stop", "stop", false, undefined],
    ["no longer counts once its last process is back without it", "restart", false, undefined],
    ["still counts as without owner while its last process is down", "crash", false, 4],
    ["still counts as without owner while a process calls it", "stop", true, 4]
  ])("%s", ([, fault, hasCaller, expected]) =>
    Effect.gen(function* () {
      const layers = {
        a: Rooms.layer(),
        b: Polls.layer({ run: () => Effect.void }),
        c: (hasCaller === true ? Polls : Rooms).layer()
      }
      const cluster = yield* TestCluster.make({ voters: ["a"], layer: (node) => layers[node] })
      yield* cluster.run(
        "b",
        Polls.use(({ ready }) => ready)
      )
      layers.b = Rooms.layer()
      yield* fault === "restart" ? Effect.andThen(cluster.crash("b"), cluster.start("b")) : cluster[fault]("b")
      yield* cluster.advance("30 seconds")
      const metrics = yield* cluster.run("a", Metric.snapshot)
      const gauge = metrics.find(({ attributes, id }) => id === "shards_without_owner" && attributes.space === "polls")
      assert.strictEqual(gauge?.state.value, expected)
    }).pipe(Effect.provide(Logger.layer([])))
  )
})
