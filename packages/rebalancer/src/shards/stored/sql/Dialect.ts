/** What PostgreSQL and SQLite each do in their own way. */
import type { Effect } from "effect"
import type { SqlError } from "effect/sql"

import type { EntityStoreFailed, RowWrite, WriteResult } from "../EntityRecords.ts"

/** A statement with the parameters `?1`, `?2` and so on. */
export type Step = readonly [text: string, ...parameters: ReadonlyArray<string | number | null>]

export type Rows = ReadonlyArray<Readonly<Record<string, unknown>>>

export interface Dialect {
  /** Creates the tables that are missing, and makes the settings that they need. */
  readonly prepare: Effect.Effect<void, SqlError.SqlError | EntityStoreFailed>
  /** Runs the steps in the caller's transaction, or else in one of their own. Returns the rows of each. */
  readonly together: (steps: ReadonlyArray<Step>) => Effect.Effect<ReadonlyArray<Rows>, SqlError.SqlError>
  /** Runs an effect of ours in a transaction. It may be run again. */
  readonly atomically: <A, E>(effect: Effect.Effect<A, E>) => Effect.Effect<A, E | SqlError.SqlError>
  /** Takes a lock until the transaction ends. Waiters are served in order. A name is a kind and a shard, or a key. */
  readonly lock: (mode: "shared" | "alone", kind: string, name: number | string) => ReadonlyArray<Step>
  /** The end of a `SELECT` that locks its rows. */
  readonly locking: (mode: "shared" | "alone") => string
  /**
   * Makes writes of one kind, each to another key, in one transaction. A batch waits only briefly for a lock, so that
   * one key cannot hold up the others.
   */
  readonly write: (
    writes: ReadonlyArray<RowWrite>,
    as: "batch" | "alone"
  ) => Effect.Effect<ReadonlyArray<WriteResult>, SqlError.SqlError>
  /** How many rows one transaction may rewrite. Undefined if a long one holds up neither this process nor other kinds. */
  readonly rowsAtOnce: number | undefined
  /** Whether the database has said that it has changed nothing. */
  readonly isRefusal: (error: SqlError.SqlError) => boolean
}
