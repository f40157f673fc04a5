/** The peer: a counter in the user's own table, with the fence and the version check that a user would write. */
import { ok } from "node:assert"

import { type EntityStore, ShardLease } from "@coterie/rebalancer"
import { Effect } from "effect"
import { SqlClient } from "effect/sql"

export const createTables = Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient
  yield* sql`CREATE TABLE fences(kind text, shard integer, token bigint NOT NULL, PRIMARY KEY(kind, shard))`
  yield* sql`CREATE TABLE counters(kind text, key text, version integer NOT NULL, count integer NOT NULL,
    shard integer, due_at double precision, PRIMARY KEY(kind, key))`
  yield* sql`CREATE INDEX counters_due ON counters(kind, shard, due_at) WHERE due_at IS NOT NULL`
})

type InShard = Effect.Effect<unknown, unknown, EntityStore | ShardLease | SqlClient.SqlClient>

/** Keeps a former owner's writes out, as `ShardFence` does. */
export interface Fence {
  readonly claim: InShard
  readonly fenced: (write: Effect.Effect<void, unknown>) => InShard
}

/** SQLite has one writer at a time, so it needs no locks. */
const hasLocks = (sql: SqlClient.SqlClient): boolean => sql.onDialectOrElse({ pg: () => true, orElse: () => false })

export const handFence: Fence = {
  claim: Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    const { kind, shard, token } = yield* ShardLease
    const lock = hasLocks(sql) ? sql`FROM pg_advisory_xact_lock(hashtext(${kind}), ${shard})` : sql`WHERE true`
    yield* sql`
      INSERT INTO fences SELECT ${kind}, ${shard}, ${token} ${lock}
      ON CONFLICT(kind, shard) DO UPDATE SET token = excluded.token WHERE fences.token <= excluded.token`
  }),
  fenced: Effect.fnUntraced(function* (write) {
    const sql = yield* SqlClient.SqlClient
    const { kind, shard, token } = yield* ShardLease
    const check = Effect.gen(function* () {
      if (hasLocks(sql))
        yield* sql`SELECT set_config('idle_in_transaction_session_timeout', '5s', true),
          pg_advisory_xact_lock_shared(hashtext(${kind}), ${shard})`
      const own = yield* sql`SELECT 1 FROM fences WHERE (kind, shard, token) = (${kind}, ${shard}, ${token})
        ${sql.literal(hasLocks(sql) ? "FOR SHARE" : "")}`
      if (own.length === 0) return yield* Effect.die(new Error("the shard has a newer owner"))
    })
    yield* sql.withTransaction(Effect.andThen(check, write))
  })
}

/** Reads the key's counter. `add` adds 1, and clears its deadline. */
export const openCounter = Effect.fnUntraced(function* (key: string, { fenced }: Fence) {
  const sql = yield* SqlClient.SqlClient
  const { kind } = yield* ShardLease
  let [row = { version: 0, count: 0 }] = yield* sql<{ version: number; count: number }>`
    SELECT version, count FROM counters WHERE kind = ${kind} AND key = ${key}`
  const add = Effect.gen(function* () {
    const next = { version: row.version + 1, count: row.count + 1 }
    const upsert = sql`INSERT INTO counters(kind, key, version, count) VALUES(${kind}, ${key}, ${next.version}, ${next.count})
      ON CONFLICT(kind, key) DO UPDATE SET version = excluded.version, count = excluded.count, due_at = NULL
      WHERE counters.version = excluded.version - 1 RETURNING 1`
    yield* fenced(Effect.map(upsert, (written) => ok(written.length === 1, "the counter has a newer version")))
    row = next
  })
  return { add: Effect.orDie(add), count: () => row.count }
})

/** The shard's deadlines up to a time. */
export const dueCounters = Effect.fnUntraced(function* (until: Date) {
  const sql = yield* SqlClient.SqlClient
  const { kind, shard } = yield* ShardLease
  return yield* sql<{ key: string; at: number }>`
    SELECT key, due_at AS at FROM counters WHERE kind = ${kind} AND shard = ${shard} AND due_at <= ${until.getTime()}`
})
