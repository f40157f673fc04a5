/** What stored entities do on every SQL database. Each case needs `EntityStore.layerSql` and its `SqlClient`. */
// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off
import { assert } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber, Random, Schedule, Stream } from "effect"
import { SqlClient } from "effect/sql"

import { add, startEntities } from "./storedEntities.ts"

const rowsOf = (kind: string) =>
  SqlClient.SqlClient.use((sql) =>
    Effect.map(
      sql`SELECT key, CAST(state AS text) AS state FROM coterie_entities WHERE kind = ${kind} ORDER BY key`,
      (rows) => Object.fromEntries(rows.map(({ key, state }) => [key, JSON.parse(state)]))
    )
  )

const undo = Effect.fail("undo")

const twice = (state) => Effect.all([state.update(add(1)), state.update(add(1))], { concurrency: 2 })
const members = (isOn) => (state) =>
  Effect.succeed({
    alarmAt: () => state.current.at,
    alarm: () => (isOn ? state.update(({ count }) => ({ count: count + 1 })) : Effect.never)
  })

export const sqlStateCases = {
  "an update commits and rolls back with the user's statements, also in savepoints": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    const { builds, countOf, run } = yield* startEntities({ name: "shared" })
    yield* sql`CREATE TABLE notes(amount integer)`
    const book = (state, amount) => Effect.andThen(sql`INSERT INTO notes VALUES(${amount})`, state.update(add(amount)))
    const undone = (effect) => Effect.flip(sql.withTransaction(Effect.andThen(effect, undo)))

    assert.deepStrictEqual(yield* run("ann", (state) => Effect.andThen(undone(book(state, 100)), state.get)), {
      count: 0
    })
    assert.deepStrictEqual(yield* rowsOf("shared"), {})
    const seen = yield* run("ann", (state) =>
      Effect.gen(function* () {
        const watching = yield* Effect.forkChild(Stream.runCollect(Stream.take(state.changes, 2)), {
          startImmediately: true
        })
        const inside = yield* sql.withTransaction(
          Effect.gen(function* () {
            yield* book(state, 1)
            yield* undone(book(state, 200))
            yield* sql.withTransaction(book(state, 2))
            yield* undone(state.delete)
            return [(yield* state.get).count, state.current.count]
          })
        )
        return [...inside, state.current.count, (yield* Fiber.join(watching)).map(({ count }) => count)]
      })
    )
    assert.deepStrictEqual(seen, [3, 0, 3, [0, 3]])
    yield* run("ann", (state) => Effect.andThen(undone(sql.withTransaction(book(state, 300))), state.update(add(4))))
    assert.strictEqual(yield* countOf("ann"), 7)
    assert.deepStrictEqual(yield* rowsOf("shared"), { ann: { count: 7 } })
    assert.deepStrictEqual((yield* sql`SELECT amount FROM notes ORDER BY 1`.values).flat(), [1, 2])
    assert.deepStrictEqual(builds, ["ann"])
  }),

  "an update that waits for a transaction does not block that transaction's own updates": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    const { builds, countOf, run } = yield* startEntities({ name: "waiting" })
    for (const [key, first] of Object.entries({ before: () => Effect.void, after: (state) => state.update(add(0)) })) {
      const begun = yield* Deferred.make<void>()
      const steps = (state) => [
        first(state),
        Deferred.succeed(begun, undefined),
        Effect.sleep(50),
        state.update(add(1))
      ]
      yield* Effect.all(
        [
          run(key, (state) => sql.withTransaction(Effect.all(steps(state)))),
          run(key, (state) => Effect.andThen(Deferred.await(begun), state.update(add(10))))
        ],
        { concurrency: 2 }
      )
      assert.strictEqual(yield* countOf(key), 11)
    }
    assert.lengthOf(builds, 2)
  }),

  "concurrent updates inside and outside transactions are all atomic": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    const { builds, countOf, run } = yield* startEntities({ name: "mixed" })
    const scripts = [
      twice,
      (state) => sql.withTransaction(twice(state)),
      (state) => Effect.flip(sql.withTransaction(Effect.all([state.delete, state.update(add(1000)), undo])))
    ]
    const calls = yield* Random.shuffle(
      ["ann", "bob"].flatMap((key) => Array.from({ length: 60 }, (_, index) => run(key, scripts[index % 3])))
    )
    yield* Effect.all(calls, { concurrency: 16 })
    assert.deepStrictEqual([yield* countOf("ann"), yield* countOf("bob")], [80, 80])
    assert.deepStrictEqual(yield* rowsOf("mixed"), { ann: { count: 80 }, bob: { count: 80 } })
    assert.lengthOf(builds, 2)
  }),

  "an entity does not overwrite what another program has written, in a transaction or not": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    const { countOf, run } = yield* startEntities({ name: "edited" })
    for (const around of [(effect) => effect, sql.withTransaction]) {
      yield* run("ann", (state) => state.update(add(1)))
      yield* sql`UPDATE coterie_entities SET state = '{"count":50}', version = version + 1 WHERE kind = 'edited'`
      const error = yield* Effect.flip(run("ann", (state) => around(state.update(add(1)))))
      assert.include(error.message, "changed by another program")
      assert.strictEqual(yield* countOf("ann"), 50)
    }
  }),

  "an owner goes on after the database has lost its fence": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    const { countOf, run } = yield* startEntities({ name: "restored" })
    yield* run("ann", (state) => state.update(add(1)))
    yield* sql`DELETE FROM coterie_fences WHERE kind = 'restored'`
    yield* run("ann", (state) => state.update(add(1)))
    yield* sql`DELETE FROM coterie_fences WHERE kind = 'restored'`
    const inTransaction = run("ann", (state) => sql.withTransaction(state.update(add(1))))
    assert.isTrue(Exit.isFailure(yield* Effect.exit(inTransaction)))
    yield* inTransaction
    assert.strictEqual(yield* countOf("ann"), 3)
  }),

  "a later format is refused": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    yield* sql`INSERT INTO coterie_kinds(kind, format, shards) VALUES('future', 2, 2)`
    const { countOf } = yield* startEntities({ name: "future" })
    assert.include((yield* Effect.flip(countOf("ann"))).message, "future is stored in format 2")
  }),

  "after a restart with other shards, each key finds its state, and its alarm rings without a call": Effect.gen(
    function* () {
      const keys = Array.from({ length: 12 }, (_, index) => `k${index}`)
      const before = yield* startEntities({ name: "regrown", shards: 2, members: members(false) })
      const at = Date.now() + 500
      for (const key of keys) yield* before.run(key, (state) => state.update(() => ({ count: 1, at })))
      yield* before.stop
      yield* startEntities({ name: "regrown", shards: 5, members: members(true) })
      yield* Effect.repeat(rowsOf("regrown"), {
        schedule: Schedule.spaced(20),
        until: (rows) => keys.every((key) => rows[key].count === 2)
      })
    }
  )
}
