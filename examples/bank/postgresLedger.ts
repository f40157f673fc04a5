/** The ledger in PostgreSQL. Each write is one statement, so a machine that dies leaves no lock behind. */
import { Effect, Layer } from "effect"
import { Pool, type QueryResultRow } from "pg"

import { type Entry, Ledger, type Transfer } from "./Ledger.ts"

const tables = `SELECT pg_advisory_xact_lock(1);
  CREATE TABLE IF NOT EXISTS fences(shard integer PRIMARY KEY, token bigint NOT NULL);
  CREATE TABLE IF NOT EXISTS entries(
    account text, version integer, id text NOT NULL, amount integer NOT NULL, PRIMARY KEY(account, version));
  CREATE TABLE IF NOT EXISTS transfers(id text PRIMARY KEY, transfer jsonb NOT NULL, done boolean DEFAULT false);
  CREATE INDEX IF NOT EXISTS unfinished ON transfers(id) WHERE NOT done`

const open = Effect.fn(function* (url: string) {
  const pool = yield* Effect.acquireRelease(
    Effect.sync(() => new Pool({ connectionString: url }).on("error", () => undefined)),
    (pool) => Effect.promise(() => pool.end())
  )
  // An error of the database is a defect. It closes the entity, whose memory may be out of date.
  const query = <Row extends QueryResultRow>(sql: string, ...values: Array<unknown>) =>
    Effect.promise(async () => (await pool.query<Row>(sql, values)).rows)
  const one = <Row extends QueryResultRow>(sql: string, ...values: Array<unknown>) =>
    Effect.flatMap(query<Row>(sql, ...values), ([row]) =>
      row === undefined ? Effect.die(new Error("the shard has a newer owner")) : Effect.succeed(row)
    )
  yield* query(tables)

  return Ledger.of({
    fence: ({ shard, token }) =>
      one(
        `INSERT INTO fences VALUES($1, $2) ON CONFLICT(shard)
         DO UPDATE SET token = excluded.token WHERE fences.token <= excluded.token RETURNING 1`,
        shard,
        token
      ),
    entries: (account) => query<Entry>("SELECT * FROM entries WHERE account = $1", account),
    append: ({ account, amount, id, version }, { shard, token }) =>
      one(
        `INSERT INTO entries SELECT $1, $2, $3, $4 FROM fences WHERE shard = $5 AND token = $6 FOR SHARE
         RETURNING 1`,
        account,
        version,
        id,
        amount,
        shard,
        token
      ),
    begin: (id, transfer) =>
      one<{ transfer: Transfer }>(
        "INSERT INTO transfers VALUES($1, $2) ON CONFLICT(id) DO UPDATE SET id = $1 RETURNING transfer",
        id,
        transfer
      ).pipe(Effect.map((row) => row.transfer)),
    finish: (id) => query("UPDATE transfers SET done = true WHERE id = $1", id),
    unfinished: query<{ id: string; transfer: Transfer }>("SELECT * FROM transfers WHERE NOT done").pipe(
      Effect.map((rows) => rows.map(({ id, transfer }) => ({ id, ...transfer })))
    )
  })
})

export const postgresLedger = (url: string) => Layer.effect(Ledger, open(url))
