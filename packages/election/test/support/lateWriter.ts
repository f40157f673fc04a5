/**
 * A leader that never checks its lease. It writes to table `written` of a database (first two arguments: `sqlite` or
 * `postgres`, and where) as a node (third one). Told to stand still, `between` two writes or `inside` one (fourth one),
 * it stops itself there, and goes on writing with its old token when it is continued. Prints what became of each
 * write.
 */
import { argv, kill, pid, stdout } from "node:process"

import { Effect, Layer, Redacted, References } from "effect"
import { Pool } from "pg"

import { postgresFence } from "../../src/fence/postgres.ts"
import { sqliteFence } from "../../src/fence/sqlite.ts"
import { Election, fenced, LeaderLease, LeaseElection } from "../../src/index.ts"
import { layerPostgres } from "../../src/stores/postgres/postgres.ts"
import { layerSqlite } from "../../src/stores/sqlite/sqlite.ts"

const [, , kind, where = "", self = "", pause] = argv

const insert = "INSERT INTO written(token, node) VALUES($1, $2)"
const stop = (place: string): unknown => pause === place && kill(pid, "SIGSTOP")

/** Writes one row under the token. */
const makeWrite = Effect.gen(function* () {
  if (kind === "sqlite") {
    const fence = yield* sqliteFence({ path: where })
    return (token: number) =>
      fenced(fence)(
        token,
        fence.use((db) => db.prepare(insert.replaceAll(/\$\d/g, "?")).run(token, self))
      )
  }
  const pool = new Pool({ connectionString: where })
  yield* Effect.promise(() => pool.query("CREATE TABLE IF NOT EXISTS written(token BIGINT, node TEXT)"))
  const fence = yield* postgresFence(pool, { timeout: "1 second" })
  return (token: number) =>
    fenced(fence)(
      token,
      fence.use(async (client) => {
        await client.query(insert, [token, self])
        stop("inside")
      })
    )
})

const lead = Effect.gen(function* () {
  const write = yield* makeWrite
  const { token = 0 } = yield* LeaderLease
  const report = Effect.match(write(token), {
    onFailure: (error) => stdout.write(`${error._tag}: ${error.message}\n`),
    onSuccess: () => stdout.write("written\n")
  })
  // In a fiber that outlives the leadership.
  const work = Effect.andThen(
    report,
    Effect.andThen(
      Effect.sync(() => stop("between")),
      report
    )
  )
  yield* Effect.forkDetach(work)
  return yield* Effect.never
})

const store = kind === "sqlite" ? layerSqlite({ path: where }) : layerPostgres({ url: Redacted.make(where) })
const election = LeaseElection.layer({ self, ttl: "1 second" }).pipe(Layer.provide(store))
await Effect.runPromise(
  Effect.flatMap(Election, (election) => election.whileLeader(lead)).pipe(
    Effect.ignore,
    Effect.andThen(Effect.never),
    Effect.provide(election),
    Effect.provideService(References.MinimumLogLevel, "None")
  )
)
