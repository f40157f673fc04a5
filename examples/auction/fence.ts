/** Refuses the writes of a shard's former owners, on PostgreSQL. */
import { ShardLease, ShardLost } from "@coterie/rebalancer"
import { Effect } from "effect"
import { SqlClient } from "effect/sql"

// CREATE TABLE fences(kind text, shard integer, token bigint NOT NULL, PRIMARY KEY(kind, shard))

/** Call it at the start of `run`. It waits for the writes of earlier owners that are in progress. */
export const claimShard = Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient
  const { kind, shard, token } = yield* ShardLease
  const claimed = yield* sql`
    INSERT INTO fences SELECT ${kind}, ${shard}, ${token} FROM pg_advisory_xact_lock(hashtext(${kind}), ${shard})
    ON CONFLICT(kind, shard) DO UPDATE SET token = excluded.token WHERE fences.token <= excluded.token RETURNING 1`
  if (claimed.length === 0) return yield* new ShardLost({ name: kind, shard, token })
})

/** Runs the write in a transaction, unless the shard has a newer owner. */
export const fenced = Effect.fn(function* <A, E, R>(write: Effect.Effect<A, E, R>) {
  const sql = yield* SqlClient.SqlClient
  const { kind, shard, token } = yield* ShardLease
  const check = Effect.gen(function* () {
    yield* sql`SELECT set_config('idle_in_transaction_session_timeout', '5s', true),
      pg_advisory_xact_lock_shared(hashtext(${kind}), ${shard})`
    const own =
      yield* sql`SELECT 1 FROM fences WHERE (kind, shard, token) = (${kind}, ${shard}, ${token}) FOR SHARE`
    if (own.length === 0) return yield* new ShardLost({ name: kind, shard, token })
  })
  return yield* sql.withTransaction(Effect.andThen(check, write))
})
