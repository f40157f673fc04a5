/**
 * Takes over leases that a former leader's transactions have locked, and ends those transactions.
 *
 * A transaction that has run `leaseLock` holds its lock until it ends. If the leader's machine dies, PostgreSQL notices
 * that only when TCP gives up, after two hours by default. A timeout in the guard would also end the long transactions
 * of a healthy leader, so the successor ends them.
 */
import { Effect, Fiber } from "effect"

import { Unauthorized } from "../../ConsensusGroups.ts"
import { batched } from "../batched.ts"
import { type SqlStatement, takeLeaseOver } from "../leaseSql.ts"
import type { LeaseStoreError, TakeOver } from "../LeaseStore.ts"
import type { Claim } from "../sqlLeaseStore.ts"
import type { PostgresClient } from "./postgresClient.ts"
import type { PostgresTable } from "./postgresTable.ts"

/**
 * The pause between two searches for a transaction to end. Most locks are those of another takeover, and are gone
 * before the first.
 */
const pauseMillis = 50

/**
 * A takeover waits for one transaction at a time, and a dead process may have left hundreds. So many are ended in one
 * round trip.
 */
const burst = 20

/**
 * The takeovers of a batch share this time to wait for their locks, so that a row which stays locked does not hold up
 * the others.
 */
const roundMillis = 300

/**
 * Makes the takeover, which says whether it has changed the lease. Only a lease that is locked waits, on a connection
 * of its own.
 */
export const makeTakeOver = (client: PostgresClient, { explain }: PostgresTable) => {
  const endGuards = Effect.fnUntraced(
    function* (statement: SqlStatement, times: number) {
      const statements = Array.from({ length: times }, () => [statement, letTakeoverGoOn]).flat()
      const results = yield* explain(client.urgently(statements))
      const count = new Set(results.flatMap(({ rows }) => rows.flatMap(({ pid }) => pid ?? []))).size
      if (count > 0)
        yield* Effect.logWarning("ended a former leader's transaction, which had the lease locked", { count })
      return count
    },
    // The takeover itself reports any other problem.
    Effect.catchTag(
      "Unauthorized",
      () => Effect.fail(new Unauthorized({ detail: mayNotEnd })),
      () => Effect.succeed(0)
    )
  )

  const unblock = Effect.fnUntraced(function* (statement: SqlStatement) {
    for (let ended = 0; ;) {
      if (ended === 0) yield* Effect.sleep(pauseMillis)
      // Detached: the takeover often returns first, which must not cut off the warning.
      ended = yield* Fiber.join(yield* Effect.forkDetach(endGuards(statement, ended === 0 ? 1 : burst)))
    }
  })

  let batches = 0
  const takeLocked = batched((claims: readonly [Claim, ...ReadonlyArray<Claim>]) => {
    const [{ holder, table }] = claims
    // A statement that ends this batch's guards may outlast it, and must then leave those of the next batch alone.
    const tag = `${holder} ${(batches += 1)}`
    const turnMillis = Math.ceil(roundMillis / claims.length)
    const taking = client.waitingForLocks(
      claims.map((claim) => [...awaitLock(claim, turnMillis, tag), unlessLocked(claim)])
    )
    return Effect.raceFirst(
      explain(taking),
      unblock(terminateGuards(table, tag, Math.max(...claims.map(leaseMillisOf))))
    )
  })

  return Effect.fnUntraced(function* (claim: Claim): Effect.fn.Return<boolean, LeaseStoreError["reason"]> {
    if (claim.from === undefined)
      return (yield* explain(client.run(takeLeaseOver(claim.table, claim.name, claim)))).rowCount === 1
    let { rows } = yield* explain(client.run(unlessLocked(claim)))
    while (rows[0]?.["is_taken"] === false && rows[0]["is_unchanged"] === true) ({ rows } = yield* takeLocked(claim))
    return rows[0]?.["is_taken"] === true
  })
}

/** With `storeOutage`, the stored time to live is that of the outage, and only the cover has the lease's length. */
const leaseMillisOf = ({ cover, from }: TakeOver): number =>
  Math.min(from?.ttlMillis ?? 0, cover?.ttlMillis ?? Infinity)

/**
 * The `UPDATE` of `takeLeaseOver`, which skips a locked lease. It shares its transaction with other leases' statements,
 * so it must not wait.
 */
const unlessLocked = ({ name, table, ...claim }: Claim): SqlStatement => {
  const { parameters, sql } = takeLeaseOver(table, name, claim)
  const unchanged = `SELECT name FROM ${table} WHERE name = ?1 AND epoch = ?5 AND seq = ?6`
  return {
    sql: `WITH taken AS (${sql} AND name = (${unchanged} FOR UPDATE SKIP LOCKED) RETURNING 1)
      SELECT EXISTS(SELECT FROM taken) AS is_taken, EXISTS(${unchanged}) AS is_unchanged`,
    parameters
  }
}

/**
 * Locks the lease while it is as the claim supposes, or gives up after `millis`. Only a `DO` block can survive that
 * timeout, and text reaches it safely only as a setting. The batch's tag comes first, for `terminateGuards`: PostgreSQL
 * shows only the start of a query.
 */
const awaitLock = ({ from, name, table }: Claim, millis: number, tag: string): ReadonlyArray<SqlStatement> => [
  {
    sql: "SELECT ?1, set_config('coterie.lease', ?2, true), set_config('lock_timeout', ?3, true)",
    parameters: [tag, name, `${millis}ms`]
  },
  {
    sql: `DO $await_lock$ BEGIN
      PERFORM FROM ${table} WHERE name = current_setting('coterie.lease') AND epoch = ?1 AND seq = ?2 FOR UPDATE;
      EXCEPTION WHEN lock_not_available THEN NULL;
    END $await_lock$`,
    parameters: [from?.epoch ?? null, from?.seq ?? null]
  },
  { sql: "SET LOCAL lock_timeout = 0", parameters: [] }
]

/**
 * Ends the sessions whose row lock blocks the takeovers with this tag, if their transaction is older than `ageMillis`
 * or its age is hidden from this user. Only `SELECT ... FOR` takes a RowShareLock, so a migration is left alone.
 */
const terminateGuards = (table: string, tag: string, ageMillis: number): SqlStatement => ({
  sql: `SELECT pid, pg_terminate_backend(pid) FROM (
    SELECT DISTINCT guard.pid FROM pg_stat_activity waiting, pg_stat_activity guard, pg_locks
    WHERE waiting.wait_event = 'transactionid' AND strpos(waiting.query, quote_literal(?1::text)) > 0
      AND guard.pid = ANY(pg_blocking_pids(waiting.pid))
      AND pg_locks.pid = guard.pid AND relation = to_regclass(?2) AND mode = 'RowShareLock'
      AND coalesce(guard.xact_start < clock_timestamp() - ?3 * interval '1 millisecond', true)
  ) guards`,
  parameters: [tag, table, ageMillis]
})

/**
 * Gives a session time to end. Within a transaction, `pg_stat_activity` would not show what the takeover waits for
 * next.
 */
const letTakeoverGoOn: SqlStatement = {
  sql: "SELECT pg_sleep(0.003), pg_stat_clear_snapshot()",
  parameters: []
}

const mayNotEnd =
  "a former leader's transaction has the lease locked, and this user may not end it; end its session with pg_terminate_backend, and grant this user pg_signal_backend"
