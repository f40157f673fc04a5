import { join } from "node:path"

import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber } from "effect"

import { sqliteFence } from "../../src/fence/sqlite.ts"
import { FencedOut, fenced, LeaseStore } from "../../src/index.ts"
import { layerSqlite } from "../../src/stores/sqlite/sqlite.ts"
import { temporaryFolder } from "../support/temporaryFolder.ts"

/** Two processes' view of one file with an account. */
const makeWorld = Effect.gen(function* () {
  const path = join(yield* temporaryFolder, "app.db")
  const open = Effect.map(sqliteFence({ path }), (fence) => ({
    fence,
    deposit: fence.use((db) => db.exec("INSERT INTO deposit VALUES(1)")),
    write: fenced(fence)
  }))
  const old = yield* open
  const next = yield* open
  yield* old.write(
    0,
    old.fence.use((db) => db.exec("CREATE TABLE deposit(amount INTEGER)"))
  )
  const balance = next.write(
    99,
    next.fence.use((db) => db.prepare("SELECT count(*) AS n FROM deposit").get()?.["n"])
  )
  return { path, old, next, balance }
})

describe("a SQLite file behind a fence", () => {
  it.live("refuses an older token than it has seen", () =>
    Effect.gen(function* () {
      const { balance, next, old } = yield* makeWorld
      yield* old.write(1, old.deposit)
      yield* next.write(2, next.deposit)
      const refused = yield* Effect.flip(old.write(1, old.deposit))
      assert.instanceOf(refused, FencedOut)
      assert.strictEqual(yield* balance, 2)
    }).pipe(Effect.scoped)
  )

  it.live("refuses a leader whose lease in the file has gone to another, before that one has written", () =>
    Effect.gen(function* () {
      const { old, path } = yield* makeWorld
      yield* Effect.provide(
        Effect.gen(function* () {
          const store = yield* LeaseStore
          const claim = { holder: "a", ttlMillis: 1000, epochMin: 1, from: undefined }
          yield* store.takeOver("leader", claim)
          yield* old.write(1, old.deposit)
          yield* store.takeOver("leader", {
            ...claim,
            holder: "b",
            epochMin: 2,
            from: yield* store.read("leader")
          })
        }),
        layerSqlite({ path })
      )
      assert.instanceOf(yield* Effect.flip(old.write(1, old.deposit)), FencedOut)
    }).pipe(Effect.scoped)
  )

  it.live("undoes a write that fails, with its token, and tells of the statement", () =>
    Effect.gen(function* () {
      const { balance, next, old } = yield* makeWorld
      const failing = Effect.andThen(
        next.deposit,
        next.fence.use((db) => db.exec("INSERT INTO nowhere VALUES(1)"))
      )
      const failed = yield* Effect.flip(next.write(7, failing))
      assert.match(failed.message, /app\.db: no such table: nowhere$/)
      yield* Effect.exit(next.write(8, Effect.andThen(next.deposit, Effect.interrupt)))
      yield* old.write(1, old.deposit)
      assert.strictEqual(yield* balance, 1)
    }).pipe(Effect.scoped)
  )

  const rollsBack = "CREATE TABLE seen(id UNIQUE); INSERT OR ROLLBACK INTO seen VALUES(1), (1)"

  it.live("fails a write that SQLite rolled back, and runs none of its later statements", () =>
    Effect.gen(function* () {
      const { balance, old } = yield* makeWorld
      const caught = Effect.ignore(old.fence.use((db) => db.exec(rollsBack)))
      const inOneCall = old.fence.use((db) => {
        const prepared = db.prepare("INSERT INTO deposit VALUES(1)")
        assert.throws(() => db.exec(rollsBack), /UNIQUE/)
        prepared.run()
      })
      for (const rest of [caught, Effect.andThen(caught, old.deposit), inOneCall]) {
        const failed = yield* Effect.flip(old.write(1, Effect.andThen(old.deposit, rest)))
        assert.include(failed.message, "the transaction of the fenced write has already ended")
      }
      assert.strictEqual(yield* balance, 0)
    }).pipe(Effect.scoped)
  )

  it.live("commits a write that handles an error which undid only its statement", () =>
    Effect.gen(function* () {
      const { balance, old } = yield* makeWorld
      const prepared = yield* old.write(
        1,
        old.fence.use((db) => db.prepare("INSERT INTO deposit VALUES(1)"))
      )
      const caught = Effect.ignore(old.fence.use((db) => db.exec("INSERT INTO nowhere VALUES(1)")))
      yield* old.write(
        1,
        Effect.andThen(
          caught,
          old.fence.use(() => prepared.run())
        )
      )
      assert.strictEqual(yield* balance, 1)
    }).pipe(Effect.scoped)
  )

  it.live("keeps a fiber that outlives its write out of the next write", () =>
    Effect.gen(function* () {
      const { balance, old } = yield* makeWorld
      const go = yield* Deferred.make<void>()
      const late = yield* old.write(1, Effect.forkScoped(Effect.andThen(Deferred.await(go), old.deposit)))
      const exit = yield* old.write(2, Effect.andThen(Deferred.succeed(go, undefined), Fiber.await(late)))
      assert.isTrue(Exit.hasFails(exit))
      assert.strictEqual(yield* balance, 0)
    }).pipe(Effect.scoped)
  )

  it.live("runs statements of a fence only inside a write", () =>
    Effect.gen(function* () {
      const { old } = yield* makeWorld
      assert.isTrue(Exit.hasDies(yield* Effect.exit(old.deposit)))
    }).pipe(Effect.scoped)
  )
})
