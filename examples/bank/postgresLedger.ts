/** The ledger in PostgreSQL, and the fence that guards it. Both use one `SqlClient`, so they share transactions. */
import { EntityStore } from "@coterie/rebalancer"
import { PgClient } from "@effect/sql-pg"
import { Effect, Layer, Redacted } from "effect"
import { SqlClient, type SqlError } from "effect/sql"

import { type Entry, Ledger, type Transfer } from "./Ledger.ts"

// An error of the database is a defect. It closes the entity, whose memory may be out of date.
const run = <A>(statement: Effect.Effect<A, SqlError.SqlError>) => Effect.orDie(statement)

const make = Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient
  yield* sql.batch([
    sql`SELECT 1 FROM pg_advisory_xact_lock(1)`,
    sql`CREATE TABLE IF NOT EXISTS entries(
      account text, version integer, id text NOT NULL, amount integer NOT NULL, PRIMARY KEY(account, version))`,
    sql`CREATE TABLE IF NOT EXISTS transfers(id text PRIMARY KEY, transfer jsonb NOT NULL, done boolean DEFAULT false)`,
    sql`CREATE INDEX IF NOT EXISTS unfinished ON transfers(id) WHERE NOT done`
  ])
  type Row = { id: string; transfer: Transfer }

  return Ledger.of({
    entries: (account) => run(sql<Entry>`SELECT * FROM entries WHERE account = ${account}`),
    append: (entry) => run(sql`INSERT INTO entries ${sql.insert(entry)}`),
    begin: (id, transfer) =>
      run(sql<Row>`INSERT INTO transfers VALUES(${id}, ${JSON.stringify(transfer)})
        ON CONFLICT(id) DO UPDATE SET id = excluded.id RETURNING transfer`).pipe(
        Effect.map(([row]) => row?.transfer ?? transfer)
      ),
    finish: (id) => run(sql`UPDATE transfers SET done = true WHERE id = ${id}`),
    unfinished: run(sql<Row>`SELECT * FROM transfers WHERE NOT done`).pipe(
      Effect.map((rows) => rows.map(({ id, transfer }) => ({ id, ...transfer })))
    )
  })
})

export const postgresLedger = (url: string) =>
  Layer.provide(
    Layer.merge(Layer.effect(Ledger, make), EntityStore.layerSql),
    PgClient.layer({ url: Redacted.make(url) })
  )
