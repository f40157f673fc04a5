/** Fenced writes in a real PostgreSQL: what counts as written, and many processes that open the fence together. */
import { type Postgres, requireEngine, startPostgres } from "@coterie/tools-engines"
import { assert, describe, layer } from "@effect/vitest"
import { Context, Deferred, Effect, Fiber, Layer } from "effect"
import { Pool } from "pg"

import { postgresFence } from "../../src/fence/postgres.ts"
import { fenced } from "../../src/index.ts"

class Server extends Context.Service<Server, Postgres>()("@coterie/election/test/fence/postgres.e2e.test/Server") {}

const openPool = Effect.fnUntraced(function* (isolation = "read\\ committed") {
  const { url } = yield* Server
  const pool = new Pool({ connectionString: url, options: `-c default_transaction_isolation=${isolation}` })
  yield* Effect.addFinalizer(() => Effect.promise(() => pool.on("error", () => {}).end()))
  yield* Effect.promise(() => pool.query("SELECT 1"))
  return pool
})

/** A schema with a table of payments, of which the first is there. */
const makeWorld = Effect.fnUntraced(function* (schema: string, options: Parameters<typeof postgresFence>[1] = {}) {
  const { query } = yield* Server
  yield* query(`CREATE SCHEMA ${schema}; CREATE TABLE ${schema}.payment(id int PRIMARY KEY)`)
  yield* query(`INSERT INTO ${schema}.payment VALUES(1)`)
  const fence = yield* postgresFence(yield* openPool(), { schema, ...options })
  const insert = (id) => `INSERT INTO ${schema}.payment VALUES(${id})`
  const run = (sql: string) => fence.use((client) => client.query(sql))
  const stored = query(`SELECT string_agg(id::text, ' ' ORDER BY id) FROM ${schema}.payment`)
  return { fence, insert, run, stored, write: fenced(fence) }
})

const ended = "the transaction of the fenced write has already ended"

describe.skipIf(!requireEngine("postgres", "the fence in PostgreSQL").available)("a fence in PostgreSQL", () => {
  layer(Layer.effect(Server, Effect.orDie(startPostgres())), {
    timeout: "60 seconds",
    excludeTestServices: true
  })((it) => {
    it.effect("fails a write that caught the error of a statement, and commits it with a savepoint", () =>
      Effect.gen(function* () {
        const { insert, run, stored, write } = yield* makeWorld("caught")
        const failed = yield* Effect.flip(write(1, Effect.all([run(insert(2)), Effect.ignore(run(insert(1)))])))
        assert.include(failed.message, "rolled back because one of its statements failed")
        assert.strictEqual(yield* stored, "1")

        const duplicate = Effect.catchTag(run(insert(1)), "FenceFailed", () => run("ROLLBACK TO attempt"))
        yield* write(1, Effect.all([run(insert(2)), run("SAVEPOINT attempt"), duplicate]))
        assert.strictEqual(yield* stored, "1 2")
      })
    )

    it.effect("fails a write whose transaction a statement ended, and stores nothing after it", () =>
      Effect.gen(function* () {
        const { insert, run, stored, write } = yield* makeWorld("ended")
        for (const rest of [["ROLLBACK"], ["ROLLBACK", insert(3)], ["ROLLBACK; BEGIN", insert(3)]]) {
          const failed = yield* Effect.flip(write(1, Effect.forEach([insert(2), ...rest], run)))
          assert.include(failed.message, ended)
        }
        assert.strictEqual(yield* stored, "1")
      })
    )

    it.effect("fails a write whose session the server ended", () =>
      Effect.gen(function* () {
        const { insert, run, stored, write } = yield* makeWorld("terminated")
        const statements = [insert(2), "SELECT pg_terminate_backend(pg_backend_pid())", insert(3)]
        yield* Effect.flip(
          write(
            1,
            Effect.forEach(statements, (sql) => Effect.ignore(run(sql)))
          )
        )
        yield* write(1, run(insert(4)))
        assert.strictEqual(yield* stored, "1 4")
      })
    )

    it.effect("names the timeout when the server ended a write that paused too long", () =>
      Effect.gen(function* () {
        const { fence, insert, run, stored, write } = yield* makeWorld("paused", { timeout: "1 second" })
        const pause = fence.use((client) => new Promise((resolve) => client.once("end", resolve)))
        for (const rest of [run(insert(3)), Effect.void]) {
          const failed = yield* Effect.flip(write(1, Effect.all([run(insert(2)), pause, rest])))
          assert.match(failed.message, /rolled back: .*idle-in-transaction timeout; .*raise the fence's timeout$/)
        }
        assert.strictEqual(yield* stored, "1")
      })
    )

    it.effect("runs no statement of a function that goes on after its write has timed out", () =>
      Effect.gen(function* () {
        const { fence, insert, stored, write } = yield* makeWorld("late")
        const go = Promise.withResolvers()
        let late: Promise<unknown> = Promise.resolve()
        const slow = fence.use((client) => (late = go.promise.then(() => client.query(insert(2)))))
        yield* Effect.flip(write(1, Effect.timeout(slow, "10 millis")))
        go.resolve()
        assert.include(String(yield* Effect.promise(() => late.catch((cause: unknown) => cause))), ended)
        assert.strictEqual(yield* stored, "1")
      })
    )

    for (const [index, isolation] of ["read\\ committed", "repeatable\\ read", "serializable"].entries()) {
      it.effect(`opens for several processes at once, and during a write: ${isolation.replace("\\", "")}`, () =>
        Effect.gen(function* () {
          const { query } = yield* Server
          const pools = yield* Effect.replicateEffect(openPool(isolation), 4)
          const openAll = (schema) =>
            Effect.forEach(pools, (pool) => postgresFence(pool, { schema }), { concurrency: "unbounded" })
          for (let round = 0; round < 10; round++) {
            yield* query(`CREATE SCHEMA together_${index}_${round}`)
            yield* openAll(`together_${index}_${round}`)
          }
          const [fence] = yield* openAll(`together_${index}_0`)
          const writing = yield* Deferred.make()
          const opened = yield* Deferred.make()
          const write = Effect.andThen(Deferred.succeed(writing, undefined), Deferred.await(opened))
          const leader = yield* Effect.forkChild(fenced(fence)(2, write))
          yield* Deferred.await(writing)
          yield* openAll(`together_${index}_0`)
          yield* Deferred.succeed(opened, undefined)
          yield* Fiber.join(leader)
        })
      )
    }
  })
})
