/** Entities under overload, and entities that are stuck: what their callers get, and what operators see. */
// @effect-diagnostics effectFnImplicitAny:off floatingEffect:off globalErrorInEffectFailure:off missingEffectContext:off missingEffectError:off
import { TestCluster } from "@coterie/election/testing"
import { assert, describe, it } from "@effect/vitest"
import { Cause, DateTime, Duration, Effect, Layer, Logger, Metric, Queue, Random, Schema, Stream, Tracer } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { ShardKind } from "../../../src/index.ts"

const rpcs = RpcGroup.make(
  Rpc.make("Work", { payload: { millis: Schema.Finite, id: Schema.optional(Schema.Int) } }),
  Rpc.make("Get"),
  Rpc.make("Watch", { success: Schema.Int, stream: true })
)
const Lots = ShardKind.make({ name: "lots", shards: 1, rpcs })
const lot = (key = "vase", timeout = "2 minutes") => Lots.client(key, { timeout })
const all = (effects) => Effect.all(effects, { concurrency: "unbounded" })
const range = (length: number) => Array.from({ length }, (_, index) => index)
const outcomeOf = Effect.match({ onSuccess: () => "answered", onFailure: ({ code, outcome }) => `${outcome} ${code}` })

/** The node `front` calls, and is the only voter. */
const start = Effect.fnUntraced(function* ({
  build,
  close,
  get = Effect.void,
  options,
  owners = ["a"],
  watch,
  work
} = {}) {
  const world = { ran: [], closed: [], lines: [] }
  const entity = Effect.fnUntraced(function* (key, node) {
    yield* build?.(key, node) ?? Effect.void
    yield* Effect.addFinalizer(() => Effect.suspend(() => (world.closed.push(key), close?.(key) ?? Effect.void)))
    return Lots.of({
      Work: ({ id, millis }) => Effect.suspend(() => (world.ran.push(id), work ?? Effect.sleep(millis))),
      Get: () => get,
      Watch: () =>
        Stream.concat(Stream.make(1), Stream.fromEffect(Effect.andThen(watch?.(node) ?? Effect.void, Effect.never)))
    })
  })
  const logger = Logger.make(({ cause, message }) =>
    world.lines.push(`${JSON.stringify(message)} ${Cause.pretty(cause)}`)
  )
  const layer = (node) =>
    Lots.layer(node === "front" ? {} : { run: () => Lots.entities((key) => entity(key, node), options) }).pipe(
      Layer.provide(Logger.layer([logger]))
    )
  const cluster = yield* TestCluster.make({ nodes: ["front", ...owners], voters: ["front"], layer })
  const ask = (effect) => cluster.run("front", effect)
  const lots = yield* ask(Effect.tap(Lots, ({ ready }) => ready))
  return { ...world, ask, cluster, owner: Effect.map(lots.ownerOf("vase"), ({ owner }) => owner) }
})

/** Calls of about 100 ms with a timeout of 2 s, which arrive at random, at this multiple of the key's capacity. */
const offer = Effect.fnUntraced(function* (load, count) {
  const { ask, ran } = yield* start()
  let atMillis = 0
  const calls = []
  for (const id of range(count)) {
    atMillis -= (Math.log(1 - (yield* Random.next)) * 100) / load
    const call = lot("vase", "2 seconds").Work({ id, millis: yield* Random.nextBetween(70, 130) })
    calls.push(Effect.delay(outcomeOf(call), atMillis))
  }
  const outcomes = yield* ask(all(calls))
  return { ran, outcomes, share: (wanted) => outcomes.filter((one) => one === wanted).length / count }
}, Random.withSeed(152))

const later = (call) => Effect.delay(Effect.timed(outcomeOf(call)), 4500)

const workAt = (id, millis, delay) => Effect.delay(lot().Work({ id, millis }), delay)

const workSoon = (millis: number, timeout = "2 seconds") =>
  Effect.delay(outcomeOf(lot("vase", timeout).Work({ millis })), 1000)

describe("a key", () => {
  it.effect("at three times its capacity answers the calls that it runs, and refuses the others", () =>
    Effect.gen(function* () {
      const { outcomes, ran, share } = yield* offer(3, 600)
      assert.isAtLeast(ran.filter((id) => outcomes[id] === "answered").length / ran.length, 0.9)
      assert.isAtLeast(share("answered"), 0.3)
      assert.isAtLeast(share("notRun overloaded"), 0.6)
      assert.isFalse(ran.some((id) => outcomes[id].startsWith("notRun")))
    })
  )

  it.effect("at 80 % of its capacity refuses at most 1 % of the calls", () =>
    Effect.map(offer(0.8, 600), ({ share }) => assert.isAtLeast(share("answered"), 0.99))
  )

  it.effect("refuses a hopeless call at once, but neither a quick method nor a patient call", () =>
    Effect.gen(function* () {
      const { ask } = yield* start()
      const [hopeless, quick] = yield* ask(
        all([
          later(lot("vase", "2 seconds").Work({ millis: 1000 })),
          later(lot("vase", "2 seconds").Get()),
          ...range(6).map(() => lot().Work({ millis: 1000 }))
        ])
      )
      assert.deepStrictEqual([hopeless[1], quick[1]], ["notRun overloaded", "answered"])
      assert.isBelow(Duration.toMillis(hopeless[0]), 100)
    })
  )

  it.effect(
    "cannot use up its shard's places",
    () =>
      Effect.gen(function* () {
        const { ask, cluster } = yield* start({ work: Effect.never })
        yield* ask(Effect.forkDetach(all(range(20_500).map(() => Effect.ignore(lot().Work({ millis: 0 }))))))
        yield* cluster.advance("1 second")
        const outcomes = yield* ask(all([lot().Get(), lot("clock").Get()].map(outcomeOf)))
        assert.deepStrictEqual(outcomes, ["notRun overloaded", "answered"])
      }),
    60_000
  )

  it.effect("that stays busy takes a method again after a hiccup has made it slow", () =>
    Effect.gen(function* () {
      const { ask } = yield* start({ get: Effect.sleep(50) })
      yield* ask(Effect.forkScoped(all(range(3).map(() => Effect.forever(Effect.ignore(lot().Get()))))))
      yield* ask(Effect.replicateEffect(workSoon(2500, "1 minute"), 3))
      const outcomes = yield* ask(Effect.replicateEffect(workSoon(50), 8))
      assert.deepStrictEqual([outcomes[0], outcomes[7]], ["notRun overloaded", "answered"])
    })
  )

  it.effect("keeps the order of calls that wait for more than a minute", () =>
    Effect.gen(function* () {
      const { ask, ran } = yield* start()
      yield* ask(all([workAt(1, 70_000, 0), workAt(2, 0, 1000), workAt(3, 0, 31_000)]))
      assert.deepStrictEqual(ran, [1, 2, 3])
    })
  )
})

it.effect("a process at its limit closes the entity that has been idle longest, and never a busy one", () =>
  Effect.gen(function* () {
    const { ask, closed, cluster } = yield* start({ options: { limit: 3 } })
    yield* ask(Effect.forEach(["a", "b", "c", "a", "d"], (key) => lot(key).Get()))
    assert.deepStrictEqual(closed, ["b"])
    yield* ask(Effect.forkDetach(all(["a", "c", "d"].map((key) => lot(key).Work({ millis: 2000 })))))
    yield* cluster.advance("1 second")
    assert.strictEqual(yield* ask(outcomeOf(lot("e").Get())), "notRun overloaded")
    yield* cluster.advance("2 seconds")
    yield* ask(lot("e").Get())
    assert.lengthOf(closed, 2)
  })
)

it.effect("entities whose finalizers are slow count against the limit too", () =>
  Effect.gen(function* () {
    const { ask } = yield* start({ options: { limit: 3 }, close: slowly })
    const outcomes = yield* ask(Effect.forEach(range(8), (key) => outcomeOf(lot(`${key}`).Get())))
    assert.strictEqual(outcomes.indexOf("notRun overloaded"), 6)
  })
)

describe("a stream", () => {
  const owners = ["a", "b", "c", "d", "e"]

  it.effect.each(["watch", "build"])("whose %s ends each owner's process fails after the third", (where) =>
    Effect.gen(function* () {
      const dying = yield* Queue.unbounded()
      const die = (...args) => Effect.andThen(Queue.offer(dying, args.at(-1)), Effect.never)
      const { ask, cluster } = yield* start({ owners, [where]: die })
      const reading = yield* ask(
        Effect.forkDetach(Effect.flip(Stream.runDrain(lot().Watch(undefined, { timeout: "5 minutes" }))))
      )
      const crashed = []
      while (reading.pollUnsafe() === undefined && crashed.length < owners.length) {
        yield* cluster.advance("1 second")
        for (const node of yield* Queue.clear(dying)) yield* (crashed.push(node), cluster.crash(node))
      }
      assert.lengthOf(crashed, 3)
      assert.deepInclude(reading.pollUnsafe().value, { outcome: "unknown", code: "ownerLost" })
    })
  )

  it.effect.each([
    ["crash", "80 seconds"],
    ["stop", "1 second"]
  ])(
    "outlasts four owners that %s, each after %s",
    ([fault, time]) =>
      Effect.gen(function* () {
        const { ask, cluster, owner } = yield* start({ owners })
        const items = []
        yield* ask(Effect.forkDetach(Stream.runForEach(lot().Watch(), (item) => Effect.sync(() => items.push(item)))))
        for (const _ of range(4)) yield* Effect.andThen(cluster.advance(time), Effect.flatMap(owner, cluster[fault]))
        yield* cluster.until(Effect.sync(() => items.length === 5))
      }),
    60_000
  )
})

const named = (message) => new RegExp(`${message}.*"key":"va\\\\\\\\u000ase\\\\\\\\u001b\\[0m"`)

const slowly = () => Effect.sleep("1 second")

describe("the owner's log names the key", () => {
  const key = "va\nse\u001B[0m"

  it.effect("of a build that hangs, whose callers all hear that it is starting", () =>
    Effect.gen(function* () {
      const { ask, lines } = yield* start({ build: () => Effect.never })
      const failures = yield* ask(all(range(2).map(() => Effect.flip(lot(key, "12 seconds").Get()))))
      assert.deepStrictEqual(
        failures.map(({ code }) => code),
        ["starting", "starting"]
      )
      assert.notMatch(failures[0].message, /\p{Cc}/u)
      assert.match(lines.join("\n"), named("build of an entity has not ended"))
    })
  )

  it.effect("of finalizers that a stop cuts", () =>
    Effect.gen(function* () {
      const { ask, cluster, lines } = yield* start({ close: () => Effect.sleep("1 minute") })
      yield* ask(lot(key).Get())
      yield* cluster.stop("a")
      assert.match(lines.join("\n"), named("finalizers of an entity have not ended"))
      assert.match(lines.join("\n"), /stopping before the finalizers.*"shards":\[0\]/)
    })
  )

  it.effect("of a handler that passes a failure on after its caller has given up", () =>
    Effect.gen(function* () {
      const { ask, cluster, lines } = yield* start({ work: Effect.delay(lot(key).Get(), 2000) })
      yield* ask(Effect.flip(lot(key, "1 second").Work({ millis: 0 })))
      yield* cluster.advance("2 seconds")
      assert.match(lines.join("\n"), named("a handler failed"))
    })
  )

  it.effect("of no entity that is merely slow", () =>
    Effect.gen(function* () {
      const { ask, cluster, lines } = yield* start({ build: slowly, close: slowly, options: { idle: "1 second" } })
      yield* ask(lot().Work({ millis: 20_000 }))
      yield* Effect.andThen(cluster.advance("20 seconds"), cluster.stop("a"))
      assert.notMatch(lines.join("\n"), /entity|finalizers/)
    })
  )
})

it.effect("metrics show the handlers' time and the waiting calls, by kind and method", () =>
  Effect.gen(function* () {
    const { ask, cluster } = yield* start({ build: () => Effect.sleep("1 second") })
    const read = (name, method) =>
      Effect.map(cluster.run("a", Metric.snapshot), (metrics) =>
        metrics.find(({ attributes, id }) => id === name && attributes.space === "lots" && attributes.method === method)
      )
    const waiting = Effect.forEach(["Work", "Get"], (method) =>
      Effect.map(read("shards_waiting_calls", method), ({ state }) => state.value)
    )
    yield* ask(Effect.forkDetach(all([lot().Work({ millis: 2000 }), lot().Work({ millis: 2000 }), lot().Get()])))
    yield* cluster.advance(500)
    assert.deepStrictEqual(yield* waiting, [2, 1])
    yield* cluster.advance("5 seconds")
    assert.deepStrictEqual(yield* waiting, [0, 0])
    const { count, sum } = (yield* read("shards_handler_seconds", "Work")).state
    assert.deepStrictEqual([count, Math.round(sum)], [2, 4])
  })
)

it.live("the spans of a call name its shard and its key", () =>
  Effect.gen(function* () {
    const spans = []
    const tracer = Tracer.make({ span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1] })
    const layer = Lots.layerLocal({ run: () => Lots.entities(() => Effect.succeed({ Get: () => Effect.void })) })
    yield* lot().Get().pipe(Effect.provide(layer), Effect.withTracer(tracer))
    const place = { "coterie.shard": 0, "coterie.key": "vase" }
    const attributes = spans
      .filter(({ name }) => name === "lots.Get")
      .map((span) => Object.fromEntries(span.attributes))
    assert.deepStrictEqual(attributes, [place, place])
  })
)

it.live.each([1, 8, 15])("%i MiB of bytes arrive beside a DateTime", (mebibytes) =>
  Effect.gen(function* () {
    const File = Schema.Struct({ bytes: Schema.Uint8Array, at: Schema.DateTimeUtc })
    const Files = ShardKind.make({ name: "files", shards: 1, request: File, reply: File })
    const layer = Files.layerLocal({ run: () => Files.answer(({ question }) => Effect.succeed(question)) })
    const sent = { bytes: new Uint8Array(mebibytes * 2 ** 20).fill(7), at: DateTime.makeUnsafe(5) }
    const { at, bytes } = yield* Effect.provide(Files.call("report", sent, { timeout: "1 minute" }), layer)
    assert.deepStrictEqual([Buffer.compare(bytes, sent.bytes), DateTime.toEpochMillis(at)], [0, 5])
  })
)

it.live("9 MiB in a map arrive beside a DateTime", () =>
  Effect.gen(function* () {
    const request = Schema.Struct({ texts: Schema.ReadonlyMap(Schema.Int, Schema.String), at: Schema.DateTimeUtc })
    const Files = ShardKind.make({ name: "files", shards: 1, request })
    const layer = Files.layerLocal({
      run: () => Files.answer(({ question }) => Effect.succeed(question.texts.get(1).length))
    })
    const sent = { texts: new Map([[1, "x".repeat(9 * 2 ** 20)]]), at: DateTime.makeUnsafe(5) }
    assert.strictEqual(yield* Effect.provide(Files.call("report", sent, { timeout: "1 minute" }), layer), 9 * 2 ** 20)
  })
)
