// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off missingEffectError:off
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, Logger, Schema, SchemaTransformation } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"

import { EntityFaults, EntityState, EntityStore, ShardFence, ShardKind } from "../../../src/index.ts"
import { entityStoreContract } from "../../../src/testing/index.ts"
import { add, Counter, startEntities } from "../../support/storedEntities.ts"

const tick = Effect.andThen(
  TestClock.adjust(100),
  Effect.promise(() => new Promise(setImmediate))
)

/** Runs a case with the store in memory, while virtual time passes. */
const test = (name: string, body) =>
  it.effect(name, () =>
    Effect.raceFirst(Effect.scoped(Effect.gen(body)), Effect.forever(tick)).pipe(
      Effect.provide([EntityStore.layerMemory, Logger.layer([])])
    )
  )

const rowOf = (key: string) => EntityStore.use((store) => store.read("counters", key))
const stateOf = (key: string) => Effect.map(rowOf(key), (row) => row && JSON.parse(row.state))
const fault = (one) => EntityFaults.use(({ nextWrite }) => nextWrite(one))

describe("the store in memory", () => {
  for (const { name, run } of entityStoreContract)
    test(name, function* () {
      yield* run
    })
})

const hasty = (state) => Effect.andThen(Effect.timeoutOption(state.update(add(1)), "1 second"), state.get)

describe("an entity's state", () => {
  test("survives a restart, and has no row before its first change or after a delete", function* () {
    const first = yield* startEntities()
    yield* first.run("ann", (state) => state.modify((same) => ["refused", same]))
    assert.isUndefined(yield* rowOf("ann"))
    assert.deepStrictEqual(yield* first.run("ann", (state) => state.updateAndGet(add(2))), { count: 2 })
    yield* first.stop
    const second = yield* startEntities()
    assert.strictEqual(yield* second.countOf("ann"), 2)
    assert.deepStrictEqual(yield* second.run("ann", (state) => Effect.andThen(state.delete, state.get)), { count: 0 })
    assert.isUndefined(yield* rowOf("ann"))
  })

  test("takes concurrent updates in their order, and shows none before it is stored", function* () {
    const { run } = yield* startEntities({ schema: Schema.Array(Schema.Int), initial: [] })
    yield* fault({ delay: "3 seconds" })
    const numbers = Array.from({ length: 3000 }, (_, index) => index)
    const seen = yield* run("ann", (state) =>
      Effect.gen(function* () {
        const last = (number) => state.update((before) => [number, ...before.slice(0, 2)])
        const updates = yield* Effect.forkChild(Effect.forEach(numbers, last, { concurrency: "unbounded" }))
        const during = yield* Effect.delay(state.get, "1 second")
        return [during, yield* Effect.andThen(Fiber.join(updates), state.get)]
      })
    )
    assert.deepStrictEqual(seen, [[], [2999, 2998, 2997]])
  })

  test("finishes a write whose fiber is interrupted", function* () {
    const { builds, run } = yield* startEntities()
    yield* fault({ delay: "3 seconds" })
    assert.deepStrictEqual([yield* run("ann", hasty), builds], [{ count: 1 }, ["ann"]])
  })

  for (const [before, prepare] of Object.entries({
    "no row": () => Effect.void,
    "a row": (state) => state.update(() => ({ count: 0 })),
    "a deleted row": (state) => Effect.andThen(state.update(add(5)), state.delete)
  }))
    for (const failure of ["lost", undefined])
      test(`refuses a write that arrives after the next entity has read (${before}, ${failure ?? "slow"})`, function* () {
        const { builds, countOf, run } = yield* startEntities()
        yield* run("ann", prepare)
        yield* fault({ delay: "30 seconds", failure })
        // Even a handler that swallows the defect cannot keep its entity.
        assert.isTrue(Exit.hasDies(yield* run("ann", (state) => Effect.exit(state.update(add(1))))))
        assert.deepStrictEqual([yield* countOf("ann"), builds], [0, ["ann", "ann"]])
        yield* Effect.sleep("1 minute")
        assert.strictEqual((yield* stateOf("ann"))?.count ?? 0, 0)
      })

  test("keeps a write that was stored although its reply was lost, and one key's trouble fails no other", function* () {
    const { countOf, run } = yield* startEntities({ shards: 1 })
    yield* fault({ delay: "3 seconds" })
    const other = yield* Effect.forkChild(run("bob", (state) => state.update(add(1))))
    yield* Effect.sleep("1 second")
    yield* fault({ failure: "lost" })
    assert.strictEqual((yield* Effect.flip(run("ann", (state) => state.update(add(1)))))._tag, "ShardCallFailed")
    assert.strictEqual(yield* countOf("ann"), 1)
    yield* Fiber.join(other)
    assert.deepStrictEqual(yield* stateOf("bob"), { count: 1 })
  })

  test("is not written by an update in the build that changes nothing", function* () {
    const options = { members: (state) => Effect.as(state.update(add(0)), {}) }
    const first = yield* startEntities(options)
    yield* Effect.andThen(
      first.run("ann", (state) => state.update(add(1))),
      first.stop
    )
    const before = yield* rowOf("ann")
    yield* (yield* startEntities(options)).countOf("ann")
    assert.deepStrictEqual(yield* rowOf("ann"), before)
  })

  test("is not stored if it does not fit its schema, or could not be loaded again", function* () {
    const { run } = yield* startEntities({ schema: Schema.Struct({ text: Schema.String }), initial: { text: "" } })
    const refusal = (text) => Effect.flip(run("ann", (state) => state.update(() => ({ text }))))
    assert.include((yield* refusal(5)).message, 'the new state does not fit its schema at ["text"]')
    assert.include((yield* refusal("é".repeat(4.2e6))).message, "the limit is 8 MiB")
    assert.isUndefined(yield* rowOf("ann"))
  })

  test("is not updated by a fiber that has outlived its entity", function* () {
    const { run, stop } = yield* startEntities()
    const leaked = yield* run("ann", Effect.succeed)
    yield* stop
    assert.isTrue(Exit.hasDies(yield* Effect.exit(leaked.update(add(1)))))
    assert.isUndefined(yield* rowOf("ann"))
  })
})

describe("beside another release", () => {
  const storeAs = Effect.fnUntraced(function* (schema, value) {
    const { run, stop } = yield* startEntities({ schema, initial: value })
    yield* Effect.andThen(
      run("ann", (state) => state.update(() => structuredClone(value))),
      stop
    )
  })

  test("updates keep the fields that only the newer one knows", function* () {
    const tags = Schema.Array(Schema.Struct({ name: Schema.String }))
    const stored = {
      count: 1,
      tags: [
        { name: "a", colour: "red" },
        { name: "b", colour: "blue" }
      ],
      note: "\0\ud800"
    }
    yield* storeAs(Schema.Json, stored)
    const schema = Schema.Struct({ count: Schema.Int, tags })
    const { run } = yield* startEntities({ schema, initial: { count: 0, tags: [] } })
    yield* run("ann", (state) =>
      state.update(({ count, tags }) => ({ count, tags: [...tags.slice(1), { name: "c" }] }))
    )
    assert.doesNotHaveAnyKeys(yield* run("ann", (state) => state.updateAndGet(add(1))), ["note"])
    assert.deepStrictEqual(yield* stateOf("ann"), { ...stored, count: 2, tags: [stored.tags[1], { name: "c" }] })
  })

  test("a field that a schema has migrated does not come back", function* () {
    yield* storeAs(Schema.Json, { total: 4 })
    const migration = SchemaTransformation.transform({
      decode: ({ count, total }) => ({ count: total ?? count }),
      encode: ({ count }) => ({ count })
    })
    const Either = Schema.Struct({ count: Schema.optionalKey(Schema.Int), total: Schema.optionalKey(Schema.Int) })
    const schema = Either.pipe(Schema.decodeTo(Counter, migration))
    const { countOf, run } = yield* startEntities({ schema })
    yield* run("ann", (state) => state.update(add(1)))
    assert.deepStrictEqual([yield* countOf("ann"), yield* stateOf("ann")], [5, { count: 5 }])
  })

  test("a row that does not decode fails only its own key, and the message names the field", function* () {
    yield* storeAs(Schema.Json, { count: "many" })
    const { countOf } = yield* startEntities({ shards: 1 })
    const error = yield* Effect.flip(countOf("ann"))
    assert.include(error.message, 'the stored state does not fit its schema at ["count"]')
    assert.deepStrictEqual([error.outcome, yield* countOf("bob")], ["notRun", 0])
    assert.deepStrictEqual(yield* stateOf("ann"), { count: "many" })
  })
})

const ringing = (state) => ({
  alarmAt: () => state.current.at,
  alarm: () => state.update(({ count }) => ({ count: count + 1 }))
})
const members = (state) => Effect.succeed(ringing(state))
const setIn = (millis) => (state) =>
  Effect.flatMap(Clock.currentTimeMillis, (now) => state.update((before) => ({ ...before, at: now + millis })))
const countAfter = (time, key = "ann") => Effect.map(Effect.delay(stateOf(key), time), ({ count }) => count)
const later = (state) => Effect.as(Effect.forkScoped(Effect.delay(setIn(1000)(state), 1000)), ringing(state))

describe("a stored deadline", () => {
  test("is part of the update's write, and rings after a restart without a call", function* () {
    const first = yield* startEntities({ members, shards: 1 })
    const keys = Array.from({ length: 2100 }, (_, index) => `k${index}`)
    yield* Effect.forEach(keys, (key) => first.run(key, setIn(60_000)), { concurrency: "unbounded" })
    const row = yield* rowOf("k0")
    assert.deepStrictEqual([row.version, row.alarmAt], [1, JSON.parse(row.state).at])
    yield* first.stop
    yield* startEntities({ members, shards: 1 })
    assert.strictEqual(yield* countAfter("30 seconds", "k0"), 0)
    yield* Effect.sleep("1 minute")
    for (const key of keys) assert.include(yield* rowOf(key), { state: '{"count":1}', alarmAt: undefined })
  })

  test("is stored by an update in the build, even if the build goes no further", function* () {
    const broken = yield* startEntities({
      members: (state) => Effect.andThen(setIn(9000)(state), Effect.fail("crash"))
    })
    yield* Effect.andThen(Effect.flip(broken.countOf("ann")), broken.stop)
    yield* startEntities({ members })
    assert.deepStrictEqual([yield* countAfter("3 seconds"), yield* countAfter("10 seconds")], [0, 1])
  })

  test("rings when a fiber of the entity has set it", function* () {
    yield* (yield* startEntities({ members: later })).countOf("ann")
    assert.strictEqual(yield* countAfter("5 seconds"), 1)
  })

  test("rings when a finalizer of an idle entity has set it", function* () {
    const setDeadline = setIn(1000)
    const leaving = (state) =>
      Effect.as(
        Effect.addFinalizer(() => (state.current.count === 0 ? setDeadline(state) : Effect.void)),
        ringing(state)
      )
    yield* (yield* startEntities({ members: leaving })).countOf("ann")
    assert.strictEqual(yield* countAfter("70 seconds"), 1)
  })

  test("rings within a minute when a clock that was behind at its update is corrected", function* () {
    const real = yield* Clock.Clock
    let behindMillis = 0
    const millis = () => real.currentTimeMillisUnsafe() - behindMillis
    const clock = Object.assign(Object.create(real), {
      currentTimeMillisUnsafe: millis,
      currentTimeMillis: Effect.sync(millis)
    })
    const { countOf, run } = yield* Effect.provideService(startEntities({ members }), Clock.Clock, clock)
    yield* Effect.delay(countOf("ann"), "1 second")
    behindMillis = 3_600_000
    yield* Effect.delay(run("ann", setIn(3_600_000)), "1 second")
    yield* Effect.sleep("1 second")
    behindMillis = 0
    assert.strictEqual(yield* countAfter("1 minute"), 1)
  })

  test("of 0 is kept by a release that has no alarm", function* () {
    const newer = yield* startEntities({
      members: () => Effect.succeed({ alarmAt: () => 0, alarm: () => Effect.void })
    })
    yield* Effect.andThen(
      newer.run("ann", (state) => state.update(add(1))),
      newer.stop
    )
    yield* (yield* startEntities()).countOf("ann")
    assert.isDefined((yield* rowOf("ann")).alarmAt)
  })

  test("is kept by a release that has no alarm, also in its build", function* () {
    const newer = yield* startEntities({ members })
    yield* Effect.andThen(newer.run("ann", setIn(3_600_000)), newer.stop)
    const { alarmAt } = yield* rowOf("ann")
    const older = yield* startEntities({ members: (state) => Effect.as(state.update(add(1)), {}) })
    for (const key of ["ann", "bob"]) yield* older.run(key, (state) => state.update(add(1)))
    assert.deepStrictEqual([(yield* rowOf("ann")).alarmAt, (yield* rowOf("bob")).alarmAt], [alarmAt, undefined])
  })
})

const Get = () => Effect.void

describe("a mistake gets a message", () => {
  const Kind = ShardKind.make({ name: "wrong", shards: 1, rpcs: RpcGroup.make(Rpc.make("Get")) })
  const open = EntityState.open(Counter, { count: 0 })
  for (const [message, build] of Object.entries({
    "needs stored state": Effect.succeed({ Get, alarmAt: () => 0, alarm: Get }),
    "members alarm and alarmAt": Effect.as(open, { Get, alarmAt: () => 0 }),
    "open once": Effect.as(Effect.all([open, open]), { Get }),
    "belongs in the build": Effect.succeed({ Get: () => open }),
    "needs ShardFence.claim": Effect.succeed({ Get: () => ShardFence.fenced(Effect.void) })
  }))
    test(message, function* () {
      const layer = Kind.layerLocal({ run: () => Kind.entities(() => build) })
      assert.include((yield* Effect.flip(Effect.provide(Kind.client("ann").Get(), layer))).message, message)
    })
})
