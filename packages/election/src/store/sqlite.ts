/**
 * `LeaseStore` in a SQLite file (WAL, synchronous = FULL), shared by processes on one machine.
 *
 * Not for network file systems, whose locks and shared memory SQLite cannot rely on. A process that is stopped in the middle of a write
 * keeps the file locked: until it goes on, or ends, nobody leads.
 */
import { checkOptions, duration, timeProblem } from "@coterie/membership/options"
import { Effect, Layer, Schema } from "effect"

import { LeaseStore, type LeaseStoreError } from "../LeaseStore.ts"
import { createLeaseTable, leaseTable } from "./leaseSql.ts"
import { attempt, numbered, openDatabase } from "./sqliteFile.ts"
import { makeSqlLeaseStore } from "./sqlLeaseStore.ts"
import { makeStoreCall } from "./storeCall.ts"

export { leaseGuard } from "./leaseSql.ts"

/** Options of the store. */
export const SqliteLeaseOptions = Schema.Struct({
  /** The database file; it may hold other tables, such as those that the leader writes. Leases are in `coterie_lease`. */
  path: Schema.NonEmptyString,
  /** Deadline of a call; a database that is busy is tried again until then. Default 2 s. */
  timeout: duration("2 seconds")
}).check(Schema.makeFilter((options) => timeProblem(options)))

/** Leases in a SQLite file; fails when the file cannot be opened. A wrong option is a defect, `OptionInvalid`. */
export const layerSqlite = (
  options: (typeof SqliteLeaseOptions)["~type.make.in"]
): Layer.Layer<LeaseStore, LeaseStoreError> =>
  Layer.effect(LeaseStore, Effect.flatMap(checkOptions("store/sqlite", SqliteLeaseOptions, options), make))

const make = Effect.fnUntraced(function* ({ path, timeout }: typeof SqliteLeaseOptions.Type) {
  const database = yield* Effect.acquireRelease(
    attempt(() => openDatabase(path, createLeaseTable(leaseTable).sql)).pipe(
      makeStoreCall("sqlite", timeout)("open")
    ),
    (open) => Effect.sync(() => open.close())
  )
  return makeSqlLeaseStore({
    system: "sqlite",
    timeout,
    table: Effect.succeed(leaseTable),
    find: ({ parameters, sql }) => attempt(() => database.prepare(sql).get(numbered(parameters))),
    change: ({ parameters, sql }) =>
      attempt(() => Number(database.prepare(sql).run(numbered(parameters)).changes) === 1)
  })
})
