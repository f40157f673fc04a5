/** A rolling deploy adds a field to each kind of message, and a later one removes it. */
import { TestCluster } from "@coterie/election/testing"
import { assert, describe, it } from "@effect/vitest"
import { DateTime, Effect, Logger, Schema, type Scope, Stream, Tracer } from "effect"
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
