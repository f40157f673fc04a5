// @effect-diagnostics effectFnImplicitAny:off floatingEffect:off globalErrorInEffectFailure:off missingEffectContext:off missingEffectError:off
import { TestCluster } from "@coterie/election/testing"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Effect, Fiber, Latch, Layer, Logger, Metric, Schema, Stream, Tracer } from "effect"
import { ClusterSchema } from "effect/cluster"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"

import { ShardKind, ShardLease } from "../../../src/index.ts"
import { bare, BareShards } from "../../support/BareShards.ts"
import { ownerAndCaller } from "../../support/ownerAndCaller.ts"

class Refused extends Schema.TaggedError<Refused>()("Refused", {}) {}

const rpcs = RpcGroup.make(
  Rpc.make("Get", { success: Schema.Int }),
  Rpc.make("Do", { payload: { step: Schema.String }, error: Refused }),
  Rpc.make("Watch", { success: Schema.Int, error: Refused, stream: true })
)
const Things = ShardKind.make({ name: "things", shards: 1, rpcs })
const ann = Things.client("ann", { timeout: "1 minute" })
const impatient = Things.client("ann", { timeout: "1 second" })

/**
 * Nodes a and b can own the only shard, and c calls. Entities are numbered from 1, and `Get` and `Watch` give that
 * number. `Do` runs one of `steps`. `build` and `close` run in each entity's build and finalizer.
 */
const start = Effect.fnUntraced(function* ({ build, close, idle, run, steps = {}, watch } = {}) {
  const events = []
  const logged = []
  const note = (event) => Effect.sync(() => void events.push(event))
  let built = 0
  const entity = Effect.fnUntraced(function* (key) {
    const number = ++built
    yield* note(`build ${number}`)
    yield* Effect.addFinalizer(() => Effect.andThen(close?.(number) ?? Effect.void, note(`closed ${number}`)))
    yield* build?.(number, key) ?? Effect.void
    return Things.of({
      Get: () => Effect.succeed(number),
      Do: ({ step }) =>
        note(`begin ${step}`).pipe(
          Effect.andThen(steps[step] ?? Effect.void),
          Effect.onInterrupt(() => note(`interrupted ${step}`)),
          Effect.andThen(note(`end ${step}`))
        ),
      Watch: (_, subscription) => watch?.(number, subscription) ?? Stream.concat(Stream.make(number), Stream.never)
    })
  })
  const serve = Things.entities(entity, { idle })
  const owning = Things.layer({ run: () => run?.(serve, note) ?? serve })
  const logger = Logger.layer([Logger.make(({ message }) => logged.push(String(message)))])
  const cluster = yield* TestCluster.make({
    layer: (node) => Layer.provide(node === "c" ? Things.layer() : owning, logger)
  })
  const things = yield* cluster.run(
    "c",
    Effect.tap(Things, ({ ready }) => ready)
  )
  const { owner } = yield* things.ownerOf("ann")
  const ask = (effect) => cluster.run("c", effect)
  return {
    cluster,
    owner,
    events,
    logged,
    ask,
    failureOf: (effect) => ask(Effect.flip(effect)),
    /** Starts an effect on c, and returns an effect that waits for its result. */
    begin: (effect) => Effect.map(ask(Effect.forkDetach(effect)), (fiber) => ask(Fiber.join(fiber))),
    until: (event) => cluster.until(Effect.sync(() => events.includes(event)))
  }
})

const together = (...effects) => Effect.all(effects, { concurrency: "unbounded" })
const seconds = (count: number) => Effect.sleep(count * 1000)
const first = (effect) => (number: number) => (number === 1 ? effect : Effect.void)
const items = (count: number, options?) => Stream.runCollect(Stream.take(ann.Watch(undefined, options), count))

describe("a key has at most one entity", () => {
  it.effect("calls and streams that arrive during its build wait for it", () =>
    Effect.gen(function* () {
      const { ask, events } = yield* start({ build: () => seconds(2) })
      assert.deepStrictEqual(yield* ask(together(items(1), ann.Get(), ann.Get())), [[1], 1, 1])
      assert.deepStrictEqual(events, ["build 1"])
      assert.strictEqual(yield* ask(Things.client("bob").Get()), 2)
    })
  )

  it.effect("the next is built only after the finalizers have ended", () =>
    Effect.gen(function* () {
      const { ask, cluster, events } = yield* start({ idle: "1 second", close: first(seconds(3)) })
      yield* ask(ann.Get())
      yield* cluster.advance("2 seconds")
      assert.deepStrictEqual(yield* ask(together(ann.Get(), items(1))), [2, [2]])
      assert.deepStrictEqual(events, ["build 1", "closed 1", "build 2"])
    })
  )

  it.effect("calls that wait for a slow build in vain have not run", () =>
    Effect.gen(function* () {
      const { ask, events } = yield* start({ build: () => seconds(5) })
      const late = Effect.flip(impatient.Do({ step: "late" }))
      for (const failure of yield* ask(together(late, Effect.delay(late, 300))))
        assert.deepInclude(failure, { outcome: "notRun", code: "starting" })
      assert.strictEqual(yield* ask(ann.Get()), 1)
      assert.deepStrictEqual(events, ["build 1"])
    })
  )

  it.effect("a second call of entities in one run is a defect", () =>
    Effect.gen(function* () {
      const { cluster, logged } = yield* start({ run: (serve) => Effect.andThen(serve, serve) })
      yield* cluster.until(Effect.sync(() => logged.some((line) => line.includes("work of a shard failed"))))
    })
  )
})

describe("a key's calls", () => {
  it.effect("run one at a time, beside its streams and other keys", () =>
    Effect.gen(function* () {
      const { ask, begin, events } = yield* start({ steps: { one: seconds(2) } })
      yield* begin(Stream.runDrain(ann.Watch()))
      const other = Things.client("bob").Do({ step: "other" })
      yield* ask(together(ann.Do({ step: "one" }), ...[ann.Do({ step: "two" }), other].map(Effect.delay(500))))
      assert.deepStrictEqual(
        events.filter((event) => !event.startsWith("build")),
        ["begin one", "begin other", "end other", "end one", "begin two", "end two"]
      )
    })
  )

  it.effect("cannot call their own key", () =>
    Effect.gen(function* () {
      const { failureOf } = yield* start({ steps: { self: ann.Get() } })
      assert.nestedInclude(yield* failureOf(ann.Do({ step: "self" })), { outcome: "failed", "error.code": "ownKey" })
    })
  )
})

const counting = (_, { last = 0 }) => Stream.concat(Stream.make(last + 1), Stream.never)
const resuming = (number, { resume }) => Stream.concat(Stream.make(resume(number)), Stream.never)

describe("a stream", () => {
  it.effect.each([
    ["its last item, and tells its reader", counting, [1, 2], 1],
    ["its position, if it resumes", resuming, [1, 1], 0]
  ])("reopens after a crash with %s", ([, watch, expected, reopenings]) =>
    Effect.gen(function* () {
      const { begin, cluster, owner } = yield* start({ watch })
      let told = 0
      const reading = yield* begin(items(2, { onReopen: Effect.sync(() => told++) }))
      yield* cluster.advance("1 second")
      yield* cluster.crash(owner)
      assert.deepStrictEqual([yield* reading, told], [expected, reopenings])
    })
  )

  it.effect("has its own timeout, and not that of the client", () =>
    Effect.gen(function* () {
      const { ask, failureOf } = yield* start({ build: () => seconds(4) })
      assert.deepInclude(yield* failureOf(items(1, { timeout: "1 second" })), { code: "starting" })
      assert.deepStrictEqual(yield* ask(Stream.runCollect(Stream.take(impatient.Watch(), 1))), [1])
    })
  )
})

const afterFinalizer = (serve, note) =>
  Effect.andThen(
    Effect.addFinalizer(() => note("run's finalizer")),
    serve
  )

describe("an entity is closed", () => {
  it.effect("when it has had no call for the idle time", () =>
    Effect.gen(function* () {
      const { ask, cluster, events } = yield* start({ idle: "3 seconds", steps: { long: seconds(4) } })
      yield* ask(ann.Get())
      yield* cluster.advance("2 seconds")
      yield* ask(ann.Do({ step: "long" }))
      yield* cluster.advance("2500 millis")
      assert.notInclude(events, "closed 1")
      yield* cluster.advance("1 second")
      assert.include(events, "closed 1")
    })
  )

  it.effect("never for being idle, if that time is infinite", () =>
    Effect.gen(function* () {
      const { ask, cluster } = yield* start({ idle: "Infinity" })
      yield* ask(ann.Get())
      yield* cluster.advance("70 seconds")
      assert.strictEqual(yield* ask(ann.Get()), 1)
    })
  )

  it.effect("only after its last stream", () =>
    Effect.gen(function* () {
      const { ask, events, until } = yield* start({ idle: "1 second" })
      yield* ask(Effect.timeoutOption(Stream.runDrain(ann.Watch()), "5 seconds"))
      assert.deepStrictEqual(events, ["build 1"])
      yield* until("closed 1")
    })
  )

  it.effect("with hundreds of others, and the gauge counts them", () =>
    Effect.gen(function* () {
      const { ask, cluster, events, owner } = yield* start({ idle: "10 seconds" })
      const gauge = Effect.map(cluster.run(owner, Metric.snapshot), (all) =>
        all.find(({ id }) => id === "shards_entities")
      )
      yield* ask(together(...Array.from({ length: 500 }, (_, key) => Things.client(`${key}`).Get())))
      assert.deepNestedInclude(yield* gauge, { "state.value": 500, attributes: { space: "things" } })
      yield* cluster.advance("11 seconds")
      assert.lengthOf(events, 1000)
      assert.strictEqual((yield* gauge).state.value, 0)
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
  )

  it.effect("when its shard leaves: after its handlers, and before the earlier finalizers of run", () =>
    Effect.gen(function* () {
      // Longer than the half of `handOver` after which `run` is interrupted.
      const options = { run: afterFinalizer, steps: { slow: seconds(7) }, close: () => seconds(1) }
      const { begin, cluster, events, owner, until } = yield* start(options)
      const calling = yield* begin(ann.Do({ step: "slow" }))
      yield* until("begin slow")
      const queued = yield* begin(ann.Get())
      yield* cluster.stop(owner)
      yield* calling
      assert.strictEqual(yield* queued, 2)
      assert.deepStrictEqual(events, ["build 1", "begin slow", "end slow", "closed 1", "run's finalizer", "build 2"])
    })
  )

  it.effect("within the limits of handOver, if a handler never ends", () =>
    Effect.gen(function* () {
      const { begin, cluster, events, owner, until } = yield* start({ steps: { stuck: Effect.never } })
      const calling = yield* begin(Effect.flip(ann.Do({ step: "stuck" })))
      yield* until("begin stuck")
      const before = yield* Clock.currentTimeMillis
      yield* cluster.run(
        owner,
        Things.use(({ drain }) => drain)
      )
      assert.isBelow((yield* Clock.currentTimeMillis) - before, 13_000)
      assert.deepInclude(yield* calling, { outcome: "unknown" })
      assert.deepStrictEqual(events, ["build 1", "begin stuck", "interrupted stuck", "closed 1"])
    })
  )

  it.effect("when its shard leaves during its build, whose call goes to the next owner", () =>
    Effect.gen(function* () {
      const { begin, cluster, events, owner, until } = yield* start({ build: first(Effect.never) })
      const calling = yield* begin(ann.Get())
      yield* until("build 1")
      yield* cluster.stop(owner)
      assert.strictEqual(yield* calling, 2)
      assert.deepStrictEqual(events, ["build 1", "closed 1", "build 2"])
    })
  )

  it.effect("when run fails, even if a handler never ends", () =>
    Effect.gen(function* () {
      const failing = Latch.makeUnsafe()
      const fail = failing.await.pipe(Effect.andThen(failing.close), Effect.andThen(Effect.fail("broken")))
      const { ask, begin, events, until } = yield* start({
        run: (serve) => Effect.andThen(serve, fail),
        steps: { stuck: Effect.never }
      })
      const calling = yield* begin(Effect.flip(ann.Do({ step: "stuck" })))
      yield* until("begin stuck")
      yield* failing.open
      assert.deepInclude(yield* calling, { outcome: "unknown", code: "ownerLost" })
      assert.strictEqual(yield* ask(ann.Get()), 2)
      assert.deepStrictEqual(events, ["build 1", "begin stuck", "interrupted stuck", "closed 1", "build 2"])
    })
  )

  it.effect("and built again, although its finalizer dies", () =>
    Effect.gen(function* () {
      const { ask, cluster, logged } = yield* start({ idle: "1 second", close: first(Effect.die("broken")) })
      yield* ask(ann.Get())
      yield* cluster.advance("2 seconds")
      assert.strictEqual(yield* ask(ann.Get()), 2)
      assert.include(logged.join(), "a finalizer of an entity failed")
    })
  )
})

describe("an entity's build", () => {
  it.effect("goes on when its caller is interrupted", () =>
    Effect.gen(function* () {
      const { ask, events } = yield* start({ build: () => seconds(3) })
      yield* ask(Effect.timeoutOption(ann.Do({ step: "given up" }), "1 second"))
      assert.strictEqual(yield* ask(ann.Get()), 1)
      assert.deepStrictEqual(events, ["build 1"])
    })
  )

  it.effect.each([
    ["the shard leaves", ({ cluster, owner }) => cluster.stop(owner), 1],
    ["a handler has died", ({ failureOf }) => failureOf(ann.Do({ step: "die" })), "ownKey"]
  ])("does not wait in vain for a stream's finalizer that calls its key, when %s", ([, end, outcome]) =>
    Effect.gen(function* () {
      const outcomes = []
      const leave = Effect.match(ann.Get(), {
        onFailure: ({ code }) => outcomes.push(code),
        onSuccess: (number) => outcomes.push(number)
      })
      const watch = (number) => Stream.ensuring(Stream.never, first(leave)(number))
      const started = yield* start({ watch, steps: { die: Effect.die("no") } })
      yield* started.begin(Stream.runDrain(ann.Watch()))
      yield* started.cluster.advance(200)
      yield* end(started)
      yield* started.until("closed 1")
      assert.deepStrictEqual(outcomes, [outcome])
    })
  )

  it.effect("and its finalizers cannot call its own key, but its workers can", () =>
    Effect.gen(function* () {
      const outcomes = []
      const callSelf = Effect.match(ann.Get(), {
        onFailure: ({ code }) => outcomes.push(code),
        onSuccess: (number) => outcomes.push(number)
      })
      const build = () => Effect.andThen(callSelf, Effect.forkScoped(Effect.delay(callSelf, 500)))
      const { ask, until } = yield* start({ idle: "1 second", build, close: () => callSelf })
      yield* ask(ann.Get())
      yield* until("closed 1")
      assert.deepStrictEqual(outcomes, ["ownKey", 1, "ownKey"])
    })
  )

  it.effect("is followed by a check of the lease", () =>
    Effect.gen(function* () {
      // It ends at the moment when the lease expires, before the work is interrupted.
      const untilLost = ShardLease.use((lease) =>
        Effect.flatMap(lease.remaining, Effect.sleep).pipe(Effect.andThen(lease.check), Effect.forever, Effect.ignore)
      )
      const { cluster, events, owner, until } = yield* start({ build: first(untilLost) })
      yield* cluster.run(owner, Effect.forkDetach(Effect.ignore(ann.Do({ step: "late" }))))
      yield* until("build 1")
      yield* cluster.partition([owner])
      yield* until("closed 1")
      assert.deepStrictEqual(events, ["build 1", "closed 1"])
    })
  )

  const failSlowly = Effect.andThen(seconds(1), Effect.fail(new Error("no database")))
  it.effect("that fails ends all waiting calls as not run, and the next call builds again", () =>
    Effect.gen(function* () {
      const { ask, cluster, events, logged } = yield* start({ build: first(failSlowly) })
      const waiting = Array.from({ length: 3 }, () => Effect.flip(ann.Do({ step: "never" })))
      const [other, ...failures] = yield* ask(together(Effect.delay(Things.client("bob").Get(), 500), ...waiting))
      for (const failure of failures) {
        assert.deepInclude(failure, { outcome: "notRun", code: "shardFailing" })
        assert.include(failure.detail, "no database")
      }
      assert.deepStrictEqual([other, yield* ask(ann.Get())], [2, 3])
      assert.deepStrictEqual(events, ["build 1", "build 2", "closed 1", "build 3"])
      yield* cluster.until(Effect.sync(() => logged.some((line) => line.includes("a handler failed"))))
    })
  )

  it.effect("that fails is tried again by a stream", () =>
    Effect.gen(function* () {
      const { ask } = yield* start({ build: first(Effect.die("broken")) })
      assert.deepStrictEqual(yield* ask(items(1)), [2])
    })
  )
})

describe("a handler whose caller has given up", () => {
  it.effect("goes on, and keeps its key's turn", () =>
    Effect.gen(function* () {
      const { ask, events, failureOf } = yield* start({ steps: { write: seconds(8) } })
      assert.deepInclude(yield* failureOf(impatient.Do({ step: "write" })), { outcome: "unknown", code: "timeout" })
      yield* ask(ann.Do({ step: "read" }))
      assert.deepStrictEqual(events, ["build 1", "begin write", "end write", "begin read", "end read"])
    })
  )

  it.effect("is interrupted after handOver, and its entity is replaced", () =>
    Effect.gen(function* () {
      const { ask, begin, events, failureOf, logged } = yield* start({ steps: { write: Effect.never } })
      const reading = yield* begin(items(2))
      yield* failureOf(impatient.Do({ step: "write" }))
      const before = yield* Clock.currentTimeMillis
      assert.strictEqual(yield* ask(ann.Get()), 2)
      assert.approximately((yield* Clock.currentTimeMillis) - before, 10_000, 500)
      assert.deepStrictEqual(yield* reading, [1, 2])
      assert.deepStrictEqual(events, ["build 1", "begin write", "interrupted write", "closed 1", "build 2"])
      assert.isTrue(logged.some((line) => line.includes("a handler failed")))
    })
  )
})

describe("a handler's failure", () => {
  const passedOn = Things.client("bob").Do({ step: 7 })
  it.effect.each([
    ["a defect", Effect.die("broken"), 2],
    ["an interruption of itself", Effect.interrupt, 2],
    ["a failed call that it turned into a defect", Effect.orDie(passedOn), 2],
    ["a defect after a declared error", Effect.ensuring(new Refused(), Effect.die("broken")), 2],
    ["a declared error", Effect.fail(new Refused()), 1],
    ["a failed call that it passes on", passedOn, 1]
  ])("closes its entity if its type does not allow it: %s", ([, fail, next]) =>
    Effect.gen(function* () {
      const { ask, events } = yield* start({ steps: { fail: Effect.delay(fail, 500) } })
      const [failure, queued] = yield* ask(
        together(Effect.flip(ann.Do({ step: "fail" })), Effect.delay(ann.Get(), 100))
      )
      assert.isTrue(failure instanceof Refused || failure.outcome === "failed")
      assert.strictEqual(queued, next)
      assert.lengthOf(
        events.filter((event) => event === "begin fail"),
        1
      )
    })
  )

  it.effect.each([
    ["a defect", Stream.die("broken"), "ShardCallFailed", 2],
    ["a declared error", Stream.fail(new Refused()), "Refused", 1]
  ])("in a stream does the same: %s", ([, failing, tag, next]) =>
    Effect.gen(function* () {
      const { ask, failureOf } = yield* start({ watch: () => failing })
      assert.deepStrictEqual([(yield* failureOf(items(1)))._tag, yield* ask(ann.Get())], [tag, next])
    })
  )
})

it.effect("each call and each stream has its own scope, which closes before the entity's", () =>
  Effect.gen(function* () {
    const closed = []
    const closing = (what) => Effect.addFinalizer(() => Effect.map(seconds(2), () => closed.push(what)))
    const { ask, until } = yield* start({
      idle: "1 second",
      steps: { scoped: closing("call") },
      watch: () => Stream.concat(Stream.fromEffect(Effect.as(closing("stream"), 1)), Stream.never),
      close: () => Effect.sync(() => closed.push("entity"))
    })
    yield* ask(ann.Do({ step: "scoped" }))
    assert.deepStrictEqual(closed, ["call"])
    yield* ask(items(1))
    yield* until("closed 1")
    assert.deepStrictEqual(closed, ["call", "stream", "entity"])
  })
)

describe("a request", () => {
  it.effect("travels as its type and its payload", () =>
    Effect.gen(function* () {
      const received = []
      const run = () => bare.answer(({ question }) => Effect.sync(() => received.push(question)))
      const ask = yield* ownerAndCaller(BareShards.layer({ name: "things", shards: 1, run }), Things.layer())
      yield* ask([ann.Get(), ann.Do({ step: "one" })])
      assert.deepStrictEqual(received, [{ type: "Get" }, { type: "Do", payload: { step: "one" } }])
    })
  )

  it.effect("for a method that the owner lacks has not run, and like a declared error is no failed call", () =>
    Effect.gen(function* () {
      const { ask, cluster, events, logged } = yield* start({ steps: { refuse: Effect.fail(new Refused()) } })
      const added = RpcGroup.make(Rpc.make("Close"), Rpc.make("Follow", { stream: true }))
      const newer = ShardKind.make({ name: "things", shards: 1, rpcs: added }).client("ann")
      for (const [name, request] of Object.entries({ Close: newer.Close(), Follow: Stream.runDrain(newer.Follow()) })) {
        const failure = yield* ask(Effect.flip(request))
        assert.deepInclude(failure, { outcome: "notRun", code: "invalidQuestion" })
        assert.include(failure.detail, `called ${name}`)
      }
      assert.isEmpty(events)
      assert.instanceOf(yield* ask(Effect.flip(ann.Do({ step: "refuse" }))), Refused)
      yield* cluster.advance("2 seconds")
      assert.isFalse(logged.some((line) => line.includes("a handler failed")))
    })
  )

  it.effect("gets its defaults and its class, and is refused with the path of a wrong field", () => {
    class Order extends Schema.Class<Order>("Order")({
      item: Schema.String,
      count: Schema.Int.pipe(Schema.withConstructorDefault(Effect.succeed(1)))
    }) {}
    const Shops = ShardKind.make({
      name: "shops",
      shards: 1,
      rpcs: RpcGroup.make(Rpc.make("Echo", { payload: Order, success: Order }))
    })
    return Effect.gen(function* () {
      const { Echo } = (yield* Shops).client("corner")
      assert.deepStrictEqual(yield* Echo({ item: "tea" }), new Order({ item: "tea", count: 1 }))
      const failure = yield* Effect.flip(Echo({ item: 7 }))
      assert.deepInclude(failure, { outcome: "notRun", code: "invalidQuestion" })
      assert.include(failure.detail, `["item"]`)
    }).pipe(
      Effect.provide(Shops.layerLocal({ run: () => Shops.entities(() => Effect.succeed({ Echo: Effect.succeed })) }))
    )
  })
})

it.effect("a call's spans are named after its kind and method, in one trace with the entity's build", () => {
  const spans = []
  const tracer = Tracer.make({ span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1] })
  return Effect.gen(function* () {
    const { ask } = yield* start({ steps: { query: Effect.withSpan(Effect.void, "query") } })
    yield* ask(Effect.withSpan(ann.Do({ step: "query" }), "request", { root: true }))
    const { traceId } = spans.find(({ name }) => name === "request")
    const trace = spans.filter((span) => span.traceId === traceId)
    const parentOf = ({ parent }) => trace.findIndex(({ spanId }) => spanId === parent.value?.spanId)
    assert.deepStrictEqual(
      trace.map((span) => [span.name, parentOf(span)]),
      [
        ["request", -1],
        ["things.Do", 0],
        ["things.entity", 1],
        ["things.Do", 1],
        ["query", 3]
      ]
    )
  }).pipe(Effect.withTracer(tracer))
})

describe("a kind with rpcs", () => {
  class Auth extends RpcMiddleware.Service<Auth>()("Auth") {}
  it.each([
    [{ rpcs: rpcs.middleware(Auth) }, "rpcs has middleware on Get"],
    [{ rpcs: rpcs.annotateRpcs(ClusterSchema.Persisted, true) }, "ClusterSchema/Persisted on Get"],
    [{ rpcs: rpcs.annotate(ClusterSchema.Persisted, true) }, "ClusterSchema/Persisted on the group"],
    [{ rpcs: [Rpc.make("Get")] }, "rpcs must be an RpcGroup"],
    ...["request", "reply", "error"].map((option) => [
      { [option]: Schema.Int },
      `${option} cannot be combined with rpcs`
    ]),
    [{ stream: {} }, "stream cannot be combined with rpcs"]
  ])("refuses what it does not support (%#)", (options, message) =>
    assert.throws(() => ShardKind.make({ name: "things", shards: 1, rpcs, ...options }), message)
  )

  it.effect("may have other annotations, and reads", () => {
    const annotated = rpcs.annotate(Context.Service("test/Owner"), "us")
    const Kind = ShardKind.make({ name: "things", shards: 1, rpcs: annotated, read: { reply: Schema.Int } })
    const state = { open: () => Effect.succeed(7), catchUp: () => Effect.succeed(0), read: (value) => value }
    return Kind.use(({ ready }) => ready).pipe(
      Effect.andThen(Kind.read("ann", null)),
      Effect.map(({ answer }) => assert.strictEqual(answer, 7)),
      Effect.provide(Kind.layerLocal({ state, run: () => Effect.void }))
    )
  })
})
