/** A SQLite file that several processes share: how it is opened, and how a statement waits for the others. */
import { existsSync, realpathSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { pathToFileURL } from "node:url"

import { Data, Duration, Effect, Schedule } from "effect"

import { ProtocolViolation, TimedOut, Unavailable } from "../../ConsensusGroups.ts"
import { guardFile, refuseOtherDriver, type SqliteFile, unguarded } from "./otherDriver.ts"

/**
 * Calls block the process, so SQLite itself waits only a moment for a lock; the rest of the waiting is not done in
 * SQLite.
 */
const busyTimeoutMillis = 20

/**
 * Opens a file that other processes write too, and runs the statements that make its tables. Without those, it is
 * opened only to read.
 */
export const openDatabase = (path: string, createTables: string | undefined): SqliteFile => {
  let database: DatabaseSync | undefined
  try {
    if (createTables === undefined) return unguarded(new DatabaseSync(leavingNoTrace(path), { readOnly: true }))
    refuseOtherDriver(path)
    database = new DatabaseSync(path)
    database.exec(`PRAGMA busy_timeout = ${busyTimeoutMillis}; PRAGMA journal_mode = WAL`)
    // An epoch that a power cut took back would be given out twice.
    database.exec("PRAGMA synchronous = FULL")
    database.exec(createTables)
    return guardFile(database)
  } catch (cause) {
    if (database?.isOpen === true) database.close()
    // SQLite says what is wrong, but not with which file.
    if (cause instanceof Error && "errcode" in cause) cause.message = `${path}: ${cause.message}`
    throw cause
  }
}

/**
 * Without a write-ahead log, no process has the file open, and it is read as it is. Otherwise even a reader creates the
 * log: that fails in a directory of another user, or leaves files that the owner cannot write.
 */
const leavingNoTrace = (path: string): string | URL =>
  existsSync(path) && !existsSync(`${realpathSync(path)}-wal`) ? new URL("?immutable=1", pathToFileURL(path)) : path

/** Runs a statement; while the database is busy, again and again until `timeout`. */
export const attempt = <A>(
  run: () => A,
  timeout: Duration.Duration
): Effect.Effect<A, ProtocolViolation | TimedOut | Unavailable> => {
  const once = Effect.try({ try: run, catch: sqliteFailed })
  // Statements are synchronous, so only a lock can make one wait. Without one, it needs no schedule and no timer.
  return once.pipe(
    Effect.catch((failure) =>
      isBusy(failure)
        ? Effect.retry(once, { while: isBusy, schedule: whileBusy }).pipe(
            Effect.delay(retryMillis),
            Effect.mapError(reasonOf),
            Effect.timeoutOrElse({
              duration: timeout,
              orElse: () =>
                Effect.fail(new TimedOut({ afterMillis: Duration.toMillis(timeout), detail: "database is locked" }))
            })
          )
        : Effect.fail(reasonOf(failure))
    )
  )
}

const retryMillis = 20
const whileBusy = Schedule.jittered(Schedule.spaced(retryMillis))

const isBusy = ({ code }: SqliteFailed): boolean => code === codes.busy

const reasonOf = ({ code, detail }: SqliteFailed): ProtocolViolation | Unavailable =>
  foreign.has(code) ? new ProtocolViolation({ detail }) : new Unavailable({ detail })

/** What SQLite says of a statement that failed. */
class SqliteFailed extends Data.TaggedError("SqliteFailed")<{
  /** Primary result code: the low byte of `errcode`. */
  readonly code: number
  readonly detail: string
}> {}

const sqliteFailed = (cause: unknown): SqliteFailed => {
  const code = cause instanceof Error && "errcode" in cause && typeof cause.errcode === "number" ? cause.errcode : 0
  return new SqliteFailed({
    code: code & 0xff,
    detail: cause instanceof Error ? cause.message : String(cause)
  })
}

const codes = { error: 1, busy: 5, corrupt: 11, notADatabase: 26 } as const

/** The file, or the table in it, is not one that a lease store made. */
const foreign: ReadonlySet<number> = new Set([codes.error, codes.corrupt, codes.notADatabase])
