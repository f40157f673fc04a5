/**
 * `LeaseStore` in a SQLite file (WAL, synchronous = FULL), shared by processes on one machine.
 *
 * Not for network file systems, whose locks and shared memory SQLite cannot rely on. A process that is paused in the
 * middle of a write keeps the file locked, and no process leads until it resumes or exits.
 */
import type { StatementSync } from "node:sqlite"

import { checkOptions, duration, timeProblem } from "@coterie/membership/internal/options"
import { Duration, Effect, Layer, Schema } from "effect"

import { createLeaseTable, leaseTable } from "../leaseSql.ts"
import { LeaseStore, type LeaseStoreError } from "../LeaseStore.ts"
import { ReadOnly } from "../readOnly.ts"
import { makeSqlLeaseStore } from "../sqlLeaseStore.ts"
import { makeStoreCall } from "../storeCall.ts"
import { attempt, openDatabase } from "./sqliteFile.ts"

export { leaseGuard } from "../leaseSql.ts"

/** Options of the store in `@coterie/election/store/sqlite`. */
export const SqliteLeaseOptions = Schema.Struct({
  /**
   * The database file. Leases are in the table `coterie_lease`, and your own tables may be beside it if you use them
   * through `node:sqlite`.
   */
  path: Schema.NonEmptyString,
  /** The timeout of a call to the store, including retries while the file is locked. Default 2 s. */
  timeout: duration("2 seconds")
}).check(Schema.makeFilter((options) => timeProblem(options)))

/**
 * Keeps leases in a SQLite file, and fails if the file cannot be opened. An invalid option is a defect
 * (`OptionInvalid`).
 */
export const layerSqlite = (
  options: (typeof SqliteLeaseOptions)["~type.make.in"]
): Layer.Layer<LeaseStore, LeaseStoreError> =>
  Layer.effect(LeaseStore, Effect.flatMap(checkOptions("store/sqlite", SqliteLeaseOptions, options), make))

/** A store that cannot open its file is not tried again, so opening waits longer than a short `timeout`. */
const openTimeMin = Duration.seconds(2)

const make = Effect.fnUntraced(function* ({ path, timeout }: typeof SqliteLeaseOptions.Type) {
  const isReadOnly = yield* ReadOnly
  const { database, use } = yield* Effect.acquireRelease(
    attempt(
      () => openDatabase(path, isReadOnly ? undefined : createLeaseTable(leaseTable).sql),
      Duration.max(timeout, openTimeMin)
    ).pipe(makeStoreCall("sqlite", Duration.infinity)("open")),
    (open) => Effect.sync(() => open.close())
  )
  const run = <A>(statement: () => A) => attempt(() => use(statement), timeout)
  const statements = new Map<string, StatementSync>()
  const prepared = (sql: string) => {
    const statement = statements.get(sql) ?? database.prepare(sql)
    statements.set(sql, statement)
    return statement
  }
  return makeSqlLeaseStore({
    system: "sqlite",
    // Each statement has the deadline itself, and says what it waited for.
    timeout: Duration.infinity,
    table: Effect.succeed(leaseTable),
    find: ({ parameters, sql }) => run(() => prepared(sql).get(...parameters)),
    change: ({ statement }) => {
      const { parameters, sql } = statement()
      return run(() => Number(prepared(sql).run(...parameters).changes) === 1)
    }
  })
})
