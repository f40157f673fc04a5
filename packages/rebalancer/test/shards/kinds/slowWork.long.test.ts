// @effect-diagnostics effectFnImplicitAny:off floatingEffect:off globalErrorInEffectFailure:off missingEffectContext:off missingEffectError:off
import { assert, describe, it } from "@effect/vitest"
import { Cause, Clock, Effect, Fiber, Layer, Logger, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"

import { ShardKind } from "../../../src/index.ts"

const rpcs = RpcGroup.make(
  Rpc.make("Set", { payload: { inMillis: Schema.Finite } }),
  Rpc.make("Hold", { payload: { millis: Schema.Int } }),
  Rpc.make("Die"),
  Rpc.make("Relay")
)
const Hooks = ShardKind.make({ name: "hooks", shards: 2, rpcs })
const hook = (key = "ann") => Hooks.client(key, { timeout: "2 minutes" })
const minute = 60_000
const turn = Effect.promise(() => new Promise(setImmediate))

/** One process whose time of day a test can set. `rows` is what a load finds, and `known` what a build finds. */
const start = Effect.fnUntraced(function* ({ alarm, known = new Map(), rows = () => known, ...options } = {}) {
  const world = { events: [], lines: [], aheadMillis: 0, running: 0, peak: 0 }
  const real = yield* Clock.Clock
  const millis = () => real.currentTimeMillisUnsafe() + world.aheadMillis
  // oxlint-disable-next-line typescript/no-misused-spread -- a TestClock has its methods as own properties
  const clock = { ...real, currentTimeMillisUnsafe: millis, currentTimeMillis: Effect.sync(millis) }
  const note = (what, key) => Effect.sync(() => world.events.push([what, key, real.currentTimeMillisUnsafe()]))
  const entity = Effect.fnUntraced(function* (key) {
    let at = known.get(key)
    yield* Effect.acquireRelease(note("built", key), () => note("closed", key))
    return Hooks.of({
      Set: ({ inMillis }) => Effect.sync(() => void (at = millis() + inMillis)),
      Hold: (held) => Effect.andThen(Effect.sleep(held.millis), Effect.asVoid(note("held", key))),
      Die: () => Effect.die("a bug"),
      Relay: () => hook(key).Hold({ millis: 0 }),
      alarmAt: () => at,
      alarm: Effect.fnUntraced(function* () {
        const before = at
        yield* note("rung", key)
        world.peak = Math.max(world.peak, ++world.running)
        const next = yield* Effect.ensuring(
          alarm?.(key, millis()) ?? Effect.undefined,
          Effect.sync(() => world.running--)
        )
        if (at === before) at = next
        known.delete(key)
      })
    })
  })
  const alarms = (until) =>
    Effect.sync(() => [...rows(millis())].filter(([, at]) => at <= until).map(([key, at]) => ({ key, at })))
  const logger = Logger.make(({ cause, message }) => world.lines.push(JSON.stringify(message) + Cause.pretty(cause)))
  const services = yield* Hooks.layerLocal({
    run: () => Hooks.entities(entity, { alarms, idle: "Infinity", ...options })
  }).pipe(Layer.provide(Logger.layer([logger])), Layer.build, Effect.provideService(Clock.Clock, clock))
  const pass = Effect.fnUntraced(function* (total, step = 100) {
    for (let passed = 0; passed < total; passed += step) yield* Effect.all([turn, turn, TestClock.adjust(step), turn])
  })
  const fork = (effect) => Effect.forkChild(Effect.provide(effect, services), { startImmediately: true })
  const ask = (effect) => Effect.flatMap(Effect.tap(fork(effect), pass(100)), Fiber.join)
  const times = (what, key = "ann") =>
    world.events.filter((one) => one[0] === what && one[1] === key).map((one) => one[2])
  // The handover at the end waits for the alarms that are running.
  yield* Effect.addFinalizer(() => Effect.forkDetach(pass(minute, 5000)))
  yield* pass(100)
  return Object.assign(world, { ask, fork, pass, times })
})

const overdue = (count) => new Map(Array.from({ length: count }, (_, index) => [`k${index}`, -index - 1]))
const slowUnlessAnn = (millis) => (key) => (key === "ann" ? undefined : Effect.as(Effect.sleep(millis), undefined))

describe("a concurrent method", () => {
  it.effect("does not wait for its key's alarm, and the deadline that it sets meanwhile rings", () =>
    Effect.gen(function* () {
      const { ask, fork, pass, times } = yield* start({ alarm: slowUnlessAnn(10_000), concurrent: ["Set"] })
      yield* ask(hook("bob").Set({ inMillis: 0 }))
      yield* pass(1000)
      yield* fork(hook("bob").Hold({ millis: 0 }))
      yield* ask(hook("bob").Set({ inMillis: 12_000 }))
      assert.isEmpty(times("held", "bob"))
      yield* pass(13_000)
      assert.deepStrictEqual([times("rung", "bob").length, times("held", "bob").length], [2, 1])
    })
  )

  it.effect("keeps its entity from closing until it has ended", () =>
    Effect.gen(function* () {
      const { ask, events, fork, pass } = yield* start({ concurrent: ["Hold"] })
      yield* Effect.all([fork(hook().Hold({ millis: 3000 })), fork(hook().Hold({ millis: 3000 }))])
      yield* ask(Effect.flip(hook().Die()))
      yield* pass(3500)
      assert.deepStrictEqual(
        events.slice(0, 4).map(([what]) => what),
        ["built", "held", "held", "closed"]
      )
    })
  )

  it.effect("may call its own key", () =>
    Effect.gen(function* () {
      const { ask, times } = yield* start({ concurrent: ["Relay"] })
      yield* ask(hook().Relay())
      assert.lengthOf(times("held"), 1)
    })
  )

  it.effect("must exist", () =>
    Effect.gen(function* () {
      const { lines } = yield* start({ concurrent: ["set"] })
      assert.include(lines.join(), "concurrent names set, but the methods are Set, Hold, Die, Relay")
    })
  )
})

describe("a healthy key's alarm is not held up", () => {
  it.effect("by 500 alarms that only wait", () =>
    Effect.gen(function* () {
      const { ask, fork, pass, times } = yield* start({ alarm: slowUnlessAnn(10_000) })
      yield* Effect.forEach(overdue(500).keys(), (key) => fork(hook(key).Set({ inMillis: 0 })))
      yield* pass(500)
      yield* ask(hook().Set({ inMillis: 0 }))
      yield* pass(3000, 50)
      assert.lengthOf(times("rung"), 1)
    })
  )

  it.effect.each([
    ["a backlog", 200, slowUnlessAnn(10_000)],
    ["alarms that fail", 30, (key) => (key === "ann" ? undefined : Effect.delay(Effect.fail("down"), 10_000))],
    ["alarms that are slow again and again", 30, (key, now) => slowUnlessAnn(10_000)(key)?.pipe(Effect.as(now))]
  ])("by %s beyond the limit", ([, keys, alarm]) =>
    Effect.gen(function* () {
      const world = yield* start({ known: overdue(keys), alarm, alarmsAtOnce: 20 })
      yield* world.pass(35_000, 500)
      yield* world.ask(hook().Set({ inMillis: 0 }))
      yield* world.pass(200)
      assert.deepStrictEqual([world.times("rung").length, world.peak], [1, 16])
    })
  )
})

it.effect("a backlog of quick alarms runs 64 at a time in a process, the earliest first", () =>
  Effect.gen(function* () {
    const world = yield* start({ known: overdue(2000), alarm: slowUnlessAnn(50) })
    yield* world.pass(4000, 50)
    const rung = world.events.filter(([what]) => what === "rung").map(([, key]) => Number(key.slice(1)))
    assert.deepStrictEqual([rung.length, world.peak], [2000, 64])
    assert.isAbove(Math.min(...rung.slice(0, 200)), 1700)
  })
)

it.effect("the deadline of an open entity rings however far ahead it is", () =>
  Effect.gen(function* () {
    const { ask, pass, times } = yield* start()
    yield* ask(hook().Set({ inMillis: 90 * minute }))
    yield* pass(91 * minute, 10_000)
    assert.closeTo(times("rung")[0], 90 * minute, 20_000)
  })
)

describe("a due deadline that leads to no alarm is logged with its key", () => {
  it.effect.each([
    ["the same time", () => 1, 2],
    ["another time", (now) => now - 1, 3]
  ])("and stops closing the entity, if each load has %s", ([, at, builds]) =>
    Effect.gen(function* () {
      const { ask, lines, pass, times } = yield* start({ rows: (now) => (now > minute ? [["ann", at(now)]] : []) })
      yield* ask(hook().Hold({ millis: 0 }))
      yield* pass(40 * minute, 10_000)
      assert.lengthOf(times("built"), builds)
      assert.match(lines.join(), /no alarm ran.*"ann"/)
    })
  )

  it.effect("if the entity has lost it by closing", () =>
    Effect.gen(function* () {
      const { ask, lines, pass } = yield* start({ idle: "1 second" })
      yield* ask(hook().Set({ inMillis: 5000 }))
      yield* pass(6000)
      assert.match(lines.join(), /no alarm ran.*"ann"/)
    })
  )

  it.effect("but not if a call has moved it while the alarm waited for its turn", () =>
    Effect.gen(function* () {
      const { fork, lines, pass, times } = yield* start({ rows: (now) => (now > minute ? [["ann", 6 * minute]] : []) })
      yield* pass(5.5 * minute, 10_000)
      yield* Effect.all([fork(hook().Hold({ millis: 50_000 })), fork(hook().Set({ inMillis: 60 * minute }))])
      yield* pass(2 * minute, 1000)
      assert.deepStrictEqual([lines, times("built").length], [[], 1])
    })
  )
})

describe("after the clock is set", () => {
  it.effect("forward, the deadlines that it has passed ring within a minute", () =>
    Effect.gen(function* () {
      const world = yield* start({ known: new Map([["bob", 60 * minute]]) })
      yield* world.ask(hook().Set({ inMillis: 60 * minute }))
      world.aheadMillis = 120 * minute
      yield* world.pass(minute, 1000)
      assert.deepStrictEqual([world.times("rung").length, world.times("rung", "bob").length], [1, 1])
    })
  )

  it.effect("back, the pause after a failure is no longer", () =>
    Effect.gen(function* () {
      const world = yield* start({ known: new Map([["ann", -1e9]]), alarm: () => Effect.fail("down") })
      yield* world.pass(500)
      world.aheadMillis = -120 * minute
      yield* world.pass(4000)
      assert.lengthOf(world.times("rung"), 3)
    })
  )
})
