// @effect-diagnostics effectFnImplicitAny:off floatingEffect:off globalErrorInEffectFailure:off missingEffectContext:off missingEffectError:off
import { TestCluster } from "@coterie/election/testing"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Clock, DateTime, Effect, Layer, Logger, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { ShardKind } from "../../../src/index.ts"

const rpcs = RpcGroup.make(
  Rpc.make("Set", { payload: { at: Schema.optional(Schema.Finite), dies: Schema.optional(Schema.Boolean) } }),
  Rpc.make("Hold", { payload: { millis: Schema.Int } })
)
const Timers = ShardKind.make({ name: "timers", shards: 2, rpcs })
const timer = (key = "ann") => Timers.client(key, { timeout: "2 minutes" })
const minute = 60_000

const logInto = (lines) =>
  Logger.layer([Logger.make(({ cause, message }) => lines.push(`${JSON.stringify(message)} ${Cause.pretty(cause)}`))])

/** Nodes a and b own the shards, and c calls. `stored` is the database. All times of a test count from its return. */
const start = Effect.fnUntraced(function* ({ alarm, alarmAt = (at) => at, load, stored = new Map() } = {}) {
  const world = { stored, builds: [], rings: [], loads: [], lines: [], zero: 0 }
  const now = Effect.map(Clock.currentTimeMillis, (millis) => millis - world.zero)
  const entity = (key) =>
    Effect.sync(() => {
      world.builds.push(key)
      let at = stored.get(key)
      return Timers.of({
        Set: (wanted) =>
          Effect.sync(() => {
            stored.set(key, wanted.at === undefined ? undefined : wanted.at + world.zero)
            if (wanted.dies === true) throw new Error("the connection was lost")
            at = stored.get(key)
          }),
        Hold: ({ millis }) => Effect.sleep(millis),
        alarmAt: () => alarmAt(at),
        alarm: Effect.fnUntraced(function* () {
          world.rings.push([key, Math.round((yield* now) / 100) * 100])
          at = yield* alarm?.(at, world.rings.length) ?? Effect.undefined
          stored.set(key, at)
        })
      })
    })
  const alarms = (until) =>
    Effect.suspend(() => {
      world.loads.push(until)
      const rows = [...stored].filter(([, at]) => at <= until).map(([key, at]) => ({ key, at }))
      return load?.(rows, world.loads.length) ?? Effect.succeed(rows)
    })
  const owning = Timers.layer({ run: () => Timers.entities(entity, { alarms, idle: "10 seconds" }) })
  const cluster = yield* TestCluster.make({
    layer: (node) => Layer.provide(node === "c" ? Timers.layer() : owning, logInto(world.lines))
  })
  const ask = (effect) => cluster.run("c", effect)
  const timers = yield* ask(Effect.tap(Timers, ({ ready }) => ready))
  world.zero = yield* Clock.currentTimeMillis
  const until = (millis) => Effect.flatMap(now, (passed) => cluster.advance(millis - passed))
  return Object.assign(world, { ask, cluster, until, owner: (yield* timers.ownerOf("ann")).owner })
})

const timesOf = (rings) => rings.map(([, millis]) => millis)

describe("an alarm rings once, at its time", () => {
  it.effect.each([
    ["a number", (at) => at],
    ["a Date", (at) => (at === undefined ? null : new Date(at))],
    ["a DateTime", (at) => at && DateTime.makeUnsafe(at)]
  ])("when alarmAt is %s, although its entity has been closed", ([, alarmAt]) =>
    Effect.gen(function* () {
      const { ask, builds, rings, until } = yield* start({ alarmAt })
      yield* ask(timer().Set({ at: 30_000 }))
      yield* until(minute)
      assert.deepStrictEqual([rings, builds], [[["ann", 30_000]], ["ann", "ann"]])
    })
  )

  it.effect.each([
    ["postponed", 9000, [9000]],
    ["advanced", 2000, [2000]],
    ["cancelled", undefined, []]
  ])("after a call has %s it", ([, at, expected]) =>
    Effect.gen(function* () {
      const { ask, builds, rings, until } = yield* start()
      yield* ask(Effect.andThen(timer().Set({ at: 5000 }), timer().Set({ at })))
      yield* until(20_000)
      assert.deepStrictEqual([timesOf(rings), builds], [expected, ["ann"]])
    })
  )

  it.effect.each(["crash", "stop"])("at the next owner, after a %s", (fault) =>
    Effect.gen(function* () {
      const { ask, cluster, owner, rings, until } = yield* start()
      yield* ask(timer().Set({ at: 30_000 }))
      yield* cluster[fault](owner)
      yield* until(40_000)
      assert.deepStrictEqual(rings, [["ann", 30_000]])
    })
  )

  it.effect("from a later load, and a shard at rest loads every five minutes", () =>
    Effect.gen(function* () {
      const { ask, loads, rings, until } = yield* start()
      yield* ask(timer().Set({ at: 10.5 * minute }))
      loads.length = 0
      yield* until(11 * minute)
      assert.deepStrictEqual([rings, loads.length], [[["ann", 10.5 * minute]], 2 * Timers.shards])
    })
  )

  it.effect("if the call that stored it has died", () =>
    Effect.gen(function* () {
      const { ask, rings, until } = yield* start()
      yield* ask(Effect.flip(timer().Set({ at: 3000, dies: true })))
      yield* until(5000)
      assert.deepStrictEqual(rings, [["ann", 3000]])
    })
  )

  it.effect("if a load finds a time that the live entity does not know", () =>
    Effect.gen(function* () {
      const stored = new Map()
      const load = () => Effect.sync(() => [...stored].map(([key, at]) => ({ key, at }))).pipe(Effect.delay(20_000))
      const world = yield* start({ stored, load })
      yield* world.ask(Effect.forkDetach(timer().Hold({ millis: 22_000 })))
      yield* world.until(1000)
      stored.set("ann", world.zero + 25_000)
      yield* world.until(30_000)
      assert.deepStrictEqual([world.rings, world.builds], [[["ann", 25_000]], ["ann", "ann"]])
    })
  )

  it.effect("and again, if it sets a new time", () =>
    Effect.gen(function* () {
      const { ask, rings, until } = yield* start({ alarm: (at) => Effect.succeed(at + 2000) })
      yield* ask(timer().Set({ at: 1000 }))
      yield* until(6000)
      assert.deepStrictEqual(timesOf(rings), [1000, 3000, 5000])
    })
  )
})

it.effect("an alarm waits for its key's turn, and earlier calls can still cancel it", () =>
  Effect.gen(function* () {
    const { ask, rings, until } = yield* start()
    const hold = (key) => Effect.andThen(timer(key).Set({ at: 1000 }), timer(key).Hold({ millis: 3000 }))
    yield* ask(Effect.all([hold("ann"), hold("bob"), Effect.delay(timer("bob").Set({}), 500)], { concurrency: 3 }))
    yield* until(5000)
    assert.deepStrictEqual(rings, [["ann", 3000]])
  })
)

it.effect("alarms that keep hanging leave places for the others", () =>
  Effect.gen(function* () {
    const stored = new Map(Array.from({ length: 40 }, (_, index) => [`k${index}`, 0]))
    const { ask, rings, until } = yield* start({ stored, alarm: (at) => (at === 0 ? Effect.never : undefined) })
    yield* ask(timer().Set({ at: 220_000 }))
    yield* until(221_000)
    assert.deepInclude(rings, ["ann", 220_000])
  })
)

describe("an alarm is tried again after a growing pause, and the log names its key", () => {
  it.effect.each([
    ["fails", () => Effect.fail("the disk is full"), "the disk is full"],
    ["leaves alarmAt as it is", Effect.succeed, "has not changed alarmAt"]
  ])("if it %s", ([, alarm, cause]) =>
    Effect.gen(function* () {
      const { ask, lines, rings, until } = yield* start({ alarm })
      yield* ask(timer().Set({ at: 1000 }))
      yield* until(5000)
      yield* ask(timer().Hold({ millis: 0 }))
      yield* until(10_000)
      assert.deepStrictEqual(timesOf(rings), [1000, 2000, 4000, 8000])
      assert.match(lines.join("\n"), new RegExp(`alarm failed.*"ann".*${String(cause)}`))
    })
  )

  it.effect("if it hangs for a minute", () =>
    Effect.gen(function* () {
      const { ask, lines, rings, until } = yield* start({ alarm: (_, run) => (run === 1 ? Effect.never : undefined) })
      yield* ask(timer().Set({ at: 1000 }))
      yield* until(90_000)
      assert.lengthOf(rings, 2)
      assert.match(lines.join("\n"), /alarm failed.*"ann".*within 1 min/)
    })
  )

  it.effect("if alarmAt is no time, while calls are still answered", () =>
    Effect.gen(function* () {
      const { ask, lines, until } = yield* start({ alarmAt: (at) => at && String(at) })
      yield* ask(timer().Set({ at: 1000 }))
      yield* until(2000)
      yield* ask(timer().Set({}))
      assert.match(lines.join("\n"), /alarm failed.*"ann".*must be a Date/)
    })
  )
})

const withWrongRow = (rows) => Effect.succeed([{ key: 7, at: 0 }, ...rows])

describe("a load", () => {
  it.effect.each([
    ["fails", Effect.fail("no connection")],
    ["hangs", Effect.never]
  ])("that %s holds up no call, and is repeated", ([, trouble]) =>
    Effect.gen(function* () {
      const load = (_, number) => (number <= 2 * Timers.shards ? trouble : undefined)
      const { ask, lines, rings, until } = yield* start({ stored: new Map([["bob", 0]]), load })
      yield* ask(Timers.client("ann", { timeout: "1 second" }).Set({}))
      yield* until(3 * minute)
      assert.deepStrictEqual(
        rings.map(([key]) => key),
        ["bob"]
      )
      assert.include(lines.join("\n"), "could not load its alarms")
    })
  )

  it.effect("with an invalid row still rings the others", () =>
    Effect.gen(function* () {
      const { lines, rings, until } = yield* start({ stored: new Map([["bob", 0]]), load: withWrongRow })
      yield* until(1000)
      assert.lengthOf(rings, 1)
      assert.include(lines.join("\n"), "each key must be a string, but one is 7")
    })
  )
})

describe("the option alarms", () => {
  const members = { alarm: () => Effect.succeed("rung"), alarmAt: () => undefined }
  const call = (Kind, method, options, lines = []) => {
    const run = () => Kind.entities(() => Effect.succeed({ ...members, Get: () => Effect.void }), options)
    const layer = Layer.provide(Kind.layerLocal({ run }), logInto(lines))
    return Effect.provide(Kind.client("ann", { timeout: 300 })[method](), layer)
  }
  const Clocks = ShardKind.make({
    name: "clocks",
    shards: 1,
    rpcs: RpcGroup.make(Rpc.make("alarm", { success: Schema.String }))
  })

  it.live("is needed by an entity with an alarm", () =>
    Effect.gen(function* () {
      const Plain = ShardKind.make({ name: "plain", shards: 1, rpcs: RpcGroup.make(Rpc.make("Get")) })
      assert.include((yield* Effect.flip(call(Plain, "Get"))).message, "the option alarms")
    })
  )

  it.live("is refused beside a method called alarm, which works without it", () =>
    Effect.gen(function* () {
      const lines = []
      assert.strictEqual(yield* call(Clocks, "alarm"), "rung")
      yield* Effect.flip(call(Clocks, "alarm", { alarms: () => Effect.succeed([]) }, lines))
      assert.match(lines.join("\n"), /OptionInvalid.*method called alarm/)
    })
  )
})
