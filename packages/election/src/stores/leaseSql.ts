/**
 * Leases as rows of a SQL table, for SQLite, rqlite and PostgreSQL alike: each statement is a whole compare-and-set.
 *
 * Never delete a row: it keeps the epoch. Parameters are written `?1`, `?2`. `ON CONFLICT` names no key, because in
 * PostgreSQL the loser of a race may meet either of the two.
 */
import { Effect, Schema } from "effect"

import { ProtocolViolation } from "../ConsensusGroups.ts"
import type { Holder, Lease, LeaseNote, NoteChange, TakeOver } from "./LeaseStore.ts"

/** A value that every SQL database knows. */
export type SqlValue = string | number | null

export interface SqlStatement {
  readonly sql: string
  readonly parameters: ReadonlyArray<SqlValue>
}

/** The table of leases, as it is named in SQL where databases have no schemas. */
export const leaseTable = "coterie_lease"

/**
 * Creates the table; does nothing when it is there. The second key has PostgreSQL tell a takeover from a renewal: see
 * `leaseLock`.
 */
export const createLeaseTable = (table: string): SqlStatement => ({
  sql: `CREATE TABLE IF NOT EXISTS ${table}(
  name TEXT PRIMARY KEY,
  holder TEXT,
  epoch BIGINT NOT NULL,
  seq BIGINT NOT NULL,
  ttl_millis BIGINT NOT NULL,
  UNIQUE(name, epoch)
)`,
  parameters: []
})

/** Reads a row, of which `readLeaseRow` makes a lease. */
export const readLease = (table: string, name: string): SqlStatement => ({
  sql: `SELECT holder, epoch, seq, ttl_millis FROM ${table} WHERE name = ?1`,
  parameters: [name]
})

/** Changes one row when the lease is as supposed, else none. */
export const takeLeaseOver = (
  table: string,
  name: string,
  { epochMin, from, holder, ttlMillis }: TakeOver
): SqlStatement =>
  from === undefined
    ? {
        sql: `INSERT INTO ${table}(name, holder, epoch, seq, ttl_millis) VALUES(?1, ?2, ?3, 1, ?4)
              ON CONFLICT DO NOTHING`,
        parameters: [name, holder, epochMin, ttlMillis]
      }
    : {
        sql: `UPDATE ${table} SET holder = ?2, epoch = ?3, seq = 1, ttl_millis = ?4
              WHERE name = ?1 AND epoch = ?5 AND seq = ?6 AND epoch < ?3`,
        parameters: [name, holder, epochMin, ttlMillis, from.epoch, from.seq]
      }

/** Changes one row when the holder holds the lease, else none. */
export const renewLease = (table: string, name: string, { epoch, holder }: Holder, clause = ""): SqlStatement => ({
  sql: `UPDATE ${table} SET seq = seq + 1 WHERE name = ?1 AND holder = ?2 AND epoch = ?3 ${clause}`,
  parameters: [name, holder, epoch]
})

/** Changes one row when the holder holds the lease, else none. */
export const releaseLease = (table: string, name: string, { epoch, holder }: Holder, clause = ""): SqlStatement => ({
  sql: `UPDATE ${table} SET seq = seq + 1, holder = NULL WHERE name = ?1 AND holder = ?2 AND epoch = ?3 ${clause}`,
  parameters: [name, holder, epoch]
})

/**
 * The row of a note, in the table of leases, so that users need no further permissions: its text is the `holder`, its
 * version the `epoch`.
 */
export const noteRow = (name: string, note: string): string => `${name}#${note}`

/** Reads the row of a note, of which `readNoteRow` makes a note. */
export const readNote = (table: string, name: string, note: string): SqlStatement =>
  readLease(table, noteRow(name, note))

/**
 * Changes one row when the note is as supposed and its writer holds the lease, else none. `clause` ends the query for
 * the lease.
 */
export const writeNote = (
  { clause = "", table }: { readonly table: string; readonly clause: string | undefined },
  name: string,
  note: string,
  { by, from, text }: NoteChange
): SqlStatement => {
  const held = `EXISTS(SELECT 1 FROM ${table} WHERE name = ?3 AND holder = ?4 AND epoch = ?5 ${clause})`
  const parameters = [noteRow(name, note), text, name, by.holder, by.epoch]
  return from === 0
    ? {
        sql: `INSERT INTO ${table}(name, holder, epoch, seq, ttl_millis) SELECT ?1, ?2, 1, 1, 1 WHERE ${held}
              ON CONFLICT DO NOTHING`,
        parameters
      }
    : {
        sql: `UPDATE ${table} SET holder = ?2, epoch = epoch + 1 WHERE name = ?1 AND epoch = ?6 AND ${held}`,
        parameters: [...parameters, from]
      }
}

/**
 * Returns an SQL condition that is true while the lease is held with the epoch `token`. It has `?` for its two
 * parameters. Put it after `WHERE` or `AND` in a statement on the same database, and a deposed leader's statement
 * changes no rows.
 */
export const leaseGuard = (name: string, token: number): SqlStatement => ({
  sql: "EXISTS(SELECT 1 FROM coterie_lease WHERE name = ? AND epoch = ? AND holder IS NOT NULL)",
  parameters: [name, token]
})

/** Whole numbers as numbers, or as text where 64 bits may not fit a number. */
const Count = Schema.Union([Schema.Int, Schema.FiniteFromString]).check(
  Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })
)
const Row = Schema.Struct({
  holder: Schema.NullOr(Schema.String.check(Schema.isMaxLength(512))),
  epoch: Count,
  seq: Count,
  ttl_millis: Count.check(Schema.isBetween({ minimum: 1, maximum: 86_400_000 }))
})
const decodeRow = Schema.decodeUnknownEffect(Schema.UndefinedOr(Row))

/** The lease in a row that `readLease` found; undefined for no row. */
export const readLeaseRow = (row: unknown): Effect.Effect<Lease | undefined, ProtocolViolation> =>
  decodeRow(row).pipe(
    Effect.map((found) =>
      found === undefined
        ? undefined
        : {
            holder: found.holder ?? undefined,
            epoch: found.epoch,
            seq: found.seq,
            ttlMillis: found.ttl_millis
          }
    ),
    Effect.mapError(({ message }) => new ProtocolViolation({ detail: `a row of coterie_lease: ${message}` }))
  )

const decodeNote = Schema.decodeUnknownEffect(
  Schema.UndefinedOr(Schema.Struct({ holder: Schema.NonEmptyString, epoch: Count }))
)

/** The note in a row that `readNote` found; undefined for no row. */
export const readNoteRow = (row: unknown): Effect.Effect<LeaseNote | undefined, ProtocolViolation> =>
  decodeNote(row).pipe(
    Effect.map((found) => found && { version: found.epoch, text: found.holder }),
    Effect.mapError(({ message }) => new ProtocolViolation({ detail: `a note in coterie_lease: ${message}` }))
  )
