/** A lease store over any SQL database that runs one statement at a time, each whole or not at all. */
import { type Duration, Effect } from "effect"

import {
  noteRow,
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
import { type Holder, LeaseStore, type LeaseStoreError, type TakeOver } from "./LeaseStore.ts"
import { makeStoreCall } from "./storeCall.ts"

/** What a database does for leases. */
export interface LeaseDatabase {
  readonly system: string
  /** Deadline of a call. */
  readonly timeout: Duration.Duration
  /** The table of leases, as it is named in SQL; asked before every statement, and there when it succeeds. */
  readonly table: Effect.Effect<string, LeaseStoreError["reason"]>
  /** The row that a statement finds, undefined for none. */
  find(statement: SqlStatement): Effect.Effect<unknown, LeaseStoreError["reason"]>
  /** Whether the statement changed a row. */
  readonly change: (change: RowChange) => Effect.Effect<boolean, LeaseStoreError["reason"]>
  /** `change` for a renewal, where that has a way of its own. */
  readonly renew?: LeaseDatabase["change"]
  /** Whether a takeover changed the lease, where that takes more than one statement. */
  readonly takeOver?: (claim: Claim) => Effect.Effect<boolean, LeaseStoreError["reason"]>
}

/** A statement that changes a lease or one of its notes. */
export interface RowChange {
  readonly table: string
  /** The lease's row. */
  readonly name: string
  /** The note's row, if the change is to a note. */
  readonly noteRow?: string
  /** `clause` ends the statement's condition on the lease, for a database that has row locks. */
  readonly statement: (clause?: string) => SqlStatement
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
  const byHolder = (statementOf: typeof renewLease, run: LeaseDatabase["change"], name: string, by: Holder) =>
    Effect.flatMap(database.table, (table) =>
      run({ table, name, statement: (clause) => statementOf(table, name, by, clause) })
    )
  const { change, renew = change } = database
  const {
    takeOver = ({ name, table, ...claim }: Claim) =>
      change({ table, name, statement: () => takeLeaseOver(table, name, claim) })
  } = database
  return LeaseStore.of({
    system: database.system,
    read: (name) => find((table) => readLease(table, name)).pipe(Effect.flatMap(readLeaseRow), during("read")),
    takeOver: (name, claim) =>
      Effect.flatMap(database.table, (table) => takeOver({ ...claim, table, name })).pipe(
        Effect.map((taken) => (taken ? claim.epochMin : undefined)),
        during("takeOver")
      ),
    renew: (name, by) => byHolder(renewLease, renew, name, by).pipe(during("renew")),
    release: (name, by) => byHolder(releaseLease, change, name, by).pipe(during("release")),
    notes: {
      read: (name, note) =>
        find((table) => readNote(table, name, note)).pipe(Effect.flatMap(readNoteRow), during("readNote")),
      write: (name, note, wanted) =>
        Effect.flatMap(database.table, (table) =>
          change({
            table,
            name,
            noteRow: noteRow(name, note),
            statement: (clause) => writeNote({ table, clause }, name, note, wanted)
          })
        ).pipe(during("writeNote"))
    },
    survivesRestarts: true,
    keepsReleased: true
  })
}
