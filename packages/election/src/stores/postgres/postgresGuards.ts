/**
 * Ends the transactions of a former leader that keep its lease from being taken over.
 *
 * A transaction that has run `leaseLock` holds its lock until it ends. If the leader's machine dies, PostgreSQL notices that only when TCP gives
 * up, after two hours by default. A timeout in the guard would also end the long transactions of a healthy leader, so the successor ends them.
 */
import { Duration, Effect, Fiber } from "effect"

import { Unauthorized } from "../../ConsensusGroups.ts"
import type { SqlStatement } from "../leaseSql.ts"
import type { LeaseStore } from "../LeaseStore.ts"
import { makeStoreCall } from "../storeCall.ts"
import type { PostgresTable } from "./postgresTable.ts"

type Store = LeaseStore["Service"]

/** Time for a session to end, and for the takeover to wait for the next one. */
const pauseMillis = 25

/** The store, whose takeovers end the transactions that block them. */
export const endingGuards = (store: Store, table: PostgresTable, timeout: Duration.Duration): Store => {
  const endGuards = Effect.fnUntraced(
    function* (holder: string, ageMillis: number) {
      const { rows } = yield* table.run(terminateGuards(yield* table.name, holder, ageMillis))
      if (rows.length > 0)
        yield* Effect.logWarning("ended a former leader's transaction, which had the lease locked")
    },
    // The takeover itself reports any other problem.
    Effect.catchTag(
      "Unauthorized",
      () => Effect.fail(new Unauthorized({ detail: mayNotEnd })),
      () => Effect.void
    ),
    makeStoreCall("postgres", timeout)("takeOver")
  )
  return {
    ...store,
    takeOver: (name, claim) => {
      const { cover, from, holder, ttlMillis } = claim
      if (from === undefined) return store.takeOver(name, claim)
      // Well before the store or the election gives the takeover up.
      const blockedMillis = Math.min(Duration.toMillis(timeout) / 4, Math.max(ttlMillis / 10, 50))
      // With `storeOutage`, the stored time to live is that of the outage, and only the cover has the lease's length.
      const leaseMillis = Math.min(from.ttlMillis, cover?.ttlMillis ?? Infinity)
      // Detached: the takeover often returns first, which must not cut off the warning.
      const endOne = Effect.flatMap(Effect.forkDetach(endGuards(holder, leaseMillis)), Fiber.join)
      // A takeover waits for one transaction at a time, and a leader may have left a whole pool of them.
      const unblock = Effect.forever(Effect.andThen(endOne, Effect.sleep(pauseMillis)))
      return Effect.raceFirst(store.takeOver(name, claim), Effect.delay(unblock, blockedMillis))
    }
  }
}

/**
 * Ends the sessions whose row lock blocks the takeover by `holder`, if their transaction is older than `ageMillis` or its age is hidden from
 * this user. Only `SELECT ... FOR` takes a RowShareLock, so a migration or a renewal is left alone.
 */
const terminateGuards = (table: string, holder: string, ageMillis: number): SqlStatement => ({
  sql: `SELECT pg_terminate_backend(pid) FROM (
    SELECT DISTINCT guard.pid FROM pg_stat_activity waiting, pg_stat_activity guard, pg_locks
    WHERE waiting.wait_event = 'transactionid' AND strpos(waiting.query, quote_literal(?1::text)) > 0
      AND guard.pid = ANY(pg_blocking_pids(waiting.pid))
      AND pg_locks.pid = guard.pid AND relation = to_regclass(?2) AND mode = 'RowShareLock'
      AND coalesce(guard.xact_start < clock_timestamp() - ?3 * interval '1 millisecond', true)
  ) guards`,
  parameters: [holder, table, ageMillis]
})

const mayNotEnd =
  "a former leader's transaction has the lease locked, and this user may not end it; end its session with pg_terminate_backend, and grant this user pg_signal_backend"
