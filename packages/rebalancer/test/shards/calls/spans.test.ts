// @effect-diagnostics missingEffectContext:off
import { TestCluster } from "@coterie/election/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Option, References, Stream, Tracer } from "effect"

import { ShardKind } from "../../../src/index.ts"

const Rooms = ShardKind.make({ name: "rooms", shards: 3 })
const keys = "a b c d e f g h".split(" ")

const start = Effect.fnUntraced(function* () {
  const spans = []
  const tracer = Tracer.make({
    span: (options) => {
      spans.push(new Tracer.NativeSpan(options))
      return spans.at(-1)
    }
  })
  const work = Effect.withSpan(Effect.succeed(null), "work")
  const layer = Rooms.layer({
    state: { open: () => Effect.succeed({}), catchUp: () => Effect.succeed(0), read: () => null },
    run: () => Effect.all([Rooms.answer(() => work), Rooms.stream(() => Stream.fromEffect(work))])
  })
  const cluster = yield* TestCluster.make({
    layer: () => Layer.provideMerge(Layer.withSpan(layer, "start-up"), Layer.succeed(Tracer.Tracer, tracer))
  })
  yield* cluster.run(
    "a",
    Rooms.use(({ ready }) => ready)
  )
  /** The names from a span up to the root of its trace. Parents are found by their ids, as a collector does. */
  const pathOf = (span) => {
    const { spanId } = Option.getOrElse(span.parent, () => ({}))
    const parent = spans.find((other) => other.spanId === spanId && other.traceId === span.traceId)
    return spanId === undefined ? span.name : `${span.name} < ${parent === undefined ? "?" : pathOf(parent)}`
  }
  const named = (name) => spans.filter((span) => span.name === name)
  const forAllKeys = (ask, around) => cluster.run("a", around(Effect.forEach(keys, ask)))
  return { forAllKeys, named, paths: (name) => [...new Set(named(name).map(pathOf))] }
})

const call = (key) => Rooms.call(key, null)

describe("a handler's span", () => {
  it.effect.each([
    ["a call", call, "work < rooms.answer < Shards.call < request"],
    ["a stream", (key) => Stream.runDrain(Rooms.subscribe(key, null)), "work < rooms.stream < request"],
    ["a read", (key) => Rooms.read(key, null), "rooms.read < Shards.read < request"]
  ])("continues the trace of %s, in every process", ([, ask, path]) =>
    Effect.gen(function* () {
      const { forAllKeys, named, paths } = yield* start()
      yield* forAllKeys(ask, Effect.withSpan("request"))
      const [leaf, parent] = path.split(" < ")
      assert.deepStrictEqual(paths(leaf), [path])
      assert.lengthOf(named(leaf), keys.length)
      assert.isTrue(named(parent).every(({ status }) => status._tag === "Ended"))
    })
  )

  it.effect("is not sampled if the caller's is not", () =>
    Effect.gen(function* () {
      const { forAllKeys, named } = yield* start()
      yield* forAllKeys(call, Effect.withSpan("request", { sampled: false }))
      assert.deepStrictEqual(
        named("work").map(({ sampled }) => sampled),
        keys.map(() => false)
      )
    })
  )

  it.effect("starts a trace of its own if the caller has none", () =>
    Effect.gen(function* () {
      const { forAllKeys, paths } = yield* start()
      yield* forAllKeys(call, (calls) =>
        calls.pipe(
          Effect.provideService(References.TracerEnabled, false),
          Effect.updateContext((context) => Context.omit(Tracer.ParentSpan)(context))
        )
      )
      assert.deepStrictEqual(paths("work"), ["work < rooms.answer"])
    })
  )
})
