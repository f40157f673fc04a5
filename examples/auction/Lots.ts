/** The auctions in PostgreSQL. An error of the database is a defect, which closes the entity. */
import type { ShardLease } from "@coterie/rebalancer"
import { Context, Effect, Layer, Schema } from "effect"
import { SqlClient } from "effect/sql"

import { claimShard, fenced } from "./fence.ts"

export const Lot = Schema.Struct({
  version: Schema.Int,
  price: Schema.Int,
  bidder: Schema.NullOr(Schema.String),
  /** In ms since 1970. */
  endsAt: Schema.Finite,
  isClosed: Schema.Boolean
})
export type Lot = typeof Lot.Type

const make = Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient
  const run = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
    Effect.orDie(Effect.provideService(effect, SqlClient.SqlClient, sql))
  const tables = [
    sql`SELECT pg_advisory_xact_lock(1)`,
    sql`CREATE TABLE IF NOT EXISTS fences(kind text, shard integer, token bigint NOT NULL, PRIMARY KEY(kind, shard))`,
    sql`CREATE TABLE IF NOT EXISTS lots(id text PRIMARY KEY, version integer NOT NULL, price integer NOT NULL,
      bidder text, "endsAt" float8 NOT NULL, "isClosed" boolean NOT NULL)`,
    sql`CREATE INDEX IF NOT EXISTS deadlines ON lots("endsAt") WHERE NOT "isClosed"`,
    sql`CREATE TABLE IF NOT EXISTS invoices(lot text PRIMARY KEY, buyer text NOT NULL, price integer NOT NULL)`,
    sql`CREATE TABLE IF NOT EXISTS reports(at timestamptz NOT NULL DEFAULT now(), sales bigint NOT NULL)`
  ]
  yield* run(sql.withTransaction(Effect.all(tables)))

  return {
    claim: run(claimShard),
    load: (id: string) =>
      run(Effect.map(sql<Lot>`SELECT * FROM lots WHERE id = ${id}`, (rows) => rows.at(0))),
    /** Dies unless the stored version is the one before. */
    save: (id: string, lot: Lot): Effect.Effect<void, never, ShardLease> => {
      const { bidder, endsAt, isClosed, price, version } = lot
      const write = sql`INSERT INTO lots VALUES(${id}, ${version}, ${price}, ${bidder}, ${endsAt}, ${isClosed})
        ON CONFLICT(id) DO UPDATE SET ${sql.update({ bidder, endsAt, isClosed, price, version })}
        WHERE lots.version = excluded.version - 1 RETURNING 1`
      return Effect.flatMap(run(fenced(write)), ({ length }) =>
        length === 0 ? Effect.die(new Error("the lot has a newer version")) : Effect.void
      )
    },
    deadlines: (until: Date) =>
      sql<{ key: string; at: number }>`
        SELECT id AS key, "endsAt" AS at FROM lots WHERE NOT "isClosed" AND "endsAt" <= ${until.getTime()}`,
    invoice: sql`INSERT INTO invoices SELECT id, bidder, price FROM lots WHERE "isClosed" AND bidder IS NOT NULL
      ON CONFLICT DO NOTHING`,
    report: sql`INSERT INTO reports(sales) SELECT coalesce(sum(price), 0) FROM invoices`
  }
})

export class Lots extends Context.Service<Lots, Effect.Success<typeof make>>()("auction/Lots") {
  static readonly layer = Layer.effect(Lots, make)
}
