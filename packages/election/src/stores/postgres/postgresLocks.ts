/**
 * Changes rows without waiting for their locks in the server.
 *
 * The statements of many leases share a transaction, so one that waited would delay them all. A change whose row is
 * locked does nothing instead, and is sent again with a later batch.
 */
import { Duration, Effect } from "effect"

import { TimedOut } from "../../ConsensusGroups.ts"
import type { SqlStatement } from "../leaseSql.ts"
import type { LeaseStoreError } from "../LeaseStore.ts"
import type { RowChange } from "../sqlLeaseStore.ts"
import type { RunStatement } from "./postgresClient.ts"
import type { PostgresTable } from "./postgresTable.ts"

/** The pause before a change is sent again. */
const pauseMillis = 25

/**
 * Makes the function that says whether a change has changed a row. It fails if the row stays locked for most of
 * `timeout`.
 */
export const makeChange = (run: RunStatement, { explain }: PostgresTable, timeout: Duration.Duration) => {
  // Less than the call's timeout, so that the error names the lock.
  const afterMillis = 0.75 * Duration.toMillis(timeout)
  return Effect.fnUntraced(function* (change: RowChange): Effect.fn.Return<boolean, LeaseStoreError["reason"]> {
    const statement = unlessLocked(change)
    const attempt = Effect.map(explain(run(statement)), ({ rows: [row] }) =>
      row?.["is_free"] === true ? row["is_changed"] === true : undefined
    )
    const [took, isChanged] = yield* Effect.timed(attempt)
    if (isChanged !== undefined) return isChanged
    const detail = `another transaction has locked a row of ${change.name} in ${change.table}; end that transaction`
    return yield* Effect.delay(attempt, pauseMillis).pipe(
      Effect.repeat({ until: (outcome) => outcome !== undefined }),
      // Also during an attempt, which a busy server may not answer before the call's timeout.
      Effect.timeoutOrElse({
        duration: Math.max(0, afterMillis - Duration.toMillis(took)),
        orElse: () => Effect.fail(new TimedOut({ afterMillis, detail }))
      })
    )
  })
}

/**
 * Takes the locks that the change needs, and runs it only if it got them all. A renewal's lock is weak enough to pass
 * `leaseLock`.
 */
const unlessLocked = ({ name, noteRow, statement, table }: RowChange): SqlStatement => {
  const isFree = "AND (SELECT is_free FROM locks)"
  // A note's writer must still hold the lease when the note changes, so the lease is read under its lock.
  const { parameters, sql } = statement(noteRow === undefined ? isFree : `${isFree} FOR KEY SHARE`)
  const lock = (position: number, strength: string): string => {
    const row = `SELECT FROM ${table} WHERE name = ?${parameters.length + position}`
    return `(EXISTS(${row} FOR ${strength} SKIP LOCKED) OR NOT EXISTS(${row}))`
  }
  const locks = noteRow === undefined ? lock(1, "NO KEY UPDATE") : `${lock(1, "KEY SHARE")} AND ${lock(2, "UPDATE")}`
  return {
    sql: `WITH locks AS (SELECT ${locks} AS is_free), changed AS (${sql} RETURNING 1)
      SELECT is_free, EXISTS(SELECT FROM changed) AS is_changed FROM locks`,
    parameters: [...parameters, name, noteRow ?? null]
  }
}
