/** The baseline: a counter in the user's own table, with the fence and the version check that a user would write. */
import { ShardLease } from "@coterie/rebalancer"
import { Effect } from "effect"
import { SqlClient } from "effect/sql"

export const createTables = `
  CREATE TABLE fences(kind text, shard integer, token bigint NOT NULL, PRIMARY KEY(kind, shard));
  CREATE TABLE counters(key text PRIMARY KEY, version integer NOT NULL, count integer NOT NULL)`

export const claimShard = Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient
  const { kind, shard, token } = yield* ShardLease
  yield* sql`
    INSERT INTO fences SELECT ${kind}, ${shard}, ${token} FROM pg_advisory_xact_lock(hashtext(${kind}), ${shard})
    ON CONFLICT(kind, shard) DO UPDATE SET token = excluded.token WHERE fences.token <= excluded.token`
})

/** Returns an effect that adds 1 to the key's counter. */
export const openCounter = Effect.fnUntraced(function* (key: string) {
  const sql = yield* SqlClient.SqlClient
  const { kind, shard, token } = yield* ShardLease
  let [row = { version: 0, count: 0 }] = yield* sql<{ version: number; count: number }>`
    SELECT version, count FROM counters WHERE key = ${key}`
  const write = Effect.gen(function* () {
    yield* sql`SELECT set_config('idle_in_transaction_session_timeout', '5s', true),
      pg_advisory_xact_lock_shared(hashtext(${kind}), ${shard})`
    const own = yield* sql`SELECT 1 FROM fences WHERE (kind, shard, token) = (${kind}, ${shard}, ${token}) FOR SHARE`
    if (own.length === 0) return yield* Effect.die(new Error("the shard has a newer owner"))
    const next = { version: row.version + 1, count: row.count + 1 }
    const written = yield* sql`INSERT INTO counters VALUES(${key}, ${next.version}, ${next.count})
      ON CONFLICT(key) DO UPDATE SET version = excluded.version, count = excluded.count
      WHERE counters.version = excluded.version - 1 RETURNING 1`
    return written.length === 0 ? yield* Effect.die(new Error("the counter has a newer version")) : next
  })
  return { add: Effect.map(Effect.orDie(sql.withTransaction(write)), (next) => void (row = next)) }
})
