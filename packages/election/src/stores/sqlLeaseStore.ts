/** A lease store over any SQL database that runs one statement at a time, each whole or not at all. */
import { type Duration, Effect } from "effect"

import {
  readLease,
  readLeaseRow,
  readNote,
  readNoteRow,
  releaseLease,
  renewLease,
  type SqlStatement,
  takeLeaseOver,
  writeNote
} from "./leaseSql.ts"
import { LeaseStore, type LeaseStoreError, type TakeOver } from "./LeaseStore.ts"
import { makeStoreCall } from "./storeCall.ts"

/** What a database does for leases. */
export interface LeaseDatabase {
  readonly system: string
  /** Deadline of a call. */
  readonly timeout: Duration.Duration
  /** The table of leases, as it is named in SQL; asked before every statement, and there when it succeeds. */
  readonly table: Effect.Effect<string, LeaseStoreError["reason"]>
  /** What keeps a row that a statement has read as it is until the statement ends, where other statements may run at the same time. */
  readonly lock?: string
  /** The row that a statement finds, undefined for none. */
  find(statement: SqlStatement): Effect.Effect<unknown, LeaseStoreError["reason"]>
  /** Whether a statement changed a row. */
  readonly change: (statement: SqlStatement) => Effect.Effect<boolean, LeaseStoreError["reason"]>
  /** `change` for a renewal, where that has a way of its own. */
  readonly renew?: LeaseDatabase["change"]
  /** Whether a takeover changed the lease, where that takes more than one statement. */
  readonly takeOver?: (claim: Claim) => Effect.Effect<boolean, LeaseStoreError["reason"]>
}

/** A takeover, with the names of its table and its lease. */
export interface Claim extends TakeOver {
  readonly table: string
  readonly name: string
}

export const makeSqlLeaseStore = (database: LeaseDatabase): LeaseStore["Service"] => {
  const during = makeStoreCall(database.system, database.timeout)
  const find = (statement: (table: string) => SqlStatement) =>
    Effect.flatMap(database.table, (table) => database.find(statement(table)))
  const change = (statement: (table: string) => SqlStatement, run = database.change) =>
    Effect.flatMap(database.table, (table) => run(statement(table)))
  const { takeOver = (claim) => database.change(takeLeaseOver(claim.table, claim.name, claim)) } = database
  return LeaseStore.of({
    system: database.system,
    read: (name) =>
      find((table) => readLease(table, name)).pipe(Effect.flatMap(readLeaseRow), during("read")),
    takeOver: (name, claim) =>
      Effect.flatMap(database.table, (table) => takeOver({ ...claim, table, name })).pipe(
        Effect.map((taken) => (taken ? claim.epochMin : undefined)),
        during("takeOver")
      ),
    renew: (name, by) => change((table) => renewLease(table, name, by), database.renew).pipe(during("renew")),
    release: (name, by) => change((table) => releaseLease(table, name, by)).pipe(during("release")),
    notes: {
      read: (name, note) =>
        find((table) => readNote(table, name, note)).pipe(Effect.flatMap(readNoteRow), during("readNote")),
      write: (name, note, wanted) =>
        change((table) => writeNote({ table, lock: database.lock ?? "" }, name, note, wanted)).pipe(
          during("writeNote")
        )
    },
    survivesRestarts: true,
    keepsReleased: true
  })
}
