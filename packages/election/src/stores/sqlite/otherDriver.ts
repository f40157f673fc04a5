/**
 * Gives a file up once a second copy of SQLite in this process uses it, such as that of `better-sqlite3`.
 *
 * File locks belong to a process, so two copies in one process do not see each other's locks. Each may write beside the other, and the first
 * to close deletes the write-ahead log that the other still uses (sqlite.org, "How To Corrupt An SQLite Database File", section 2.2).
 */
import { fstatSync, readdirSync, type Stats, statSync } from "node:fs"
import { performance } from "node:perf_hooks"
import { DatabaseSync } from "node:sqlite"

/** An open SQLite file. */
export interface SqliteFile {
  readonly database: DatabaseSync
  /** Runs statements. Throws instead, from then on, once another driver has been at the file. */
  readonly use: <A>(statements: () => A) => A
  readonly close: () => void
}

/** A file that no other driver can harm, because it is in memory or only read. */
export const unguarded = (database: DatabaseSync): SqliteFile => ({
  database,
  use: (statements) => statements(),
  close: () => database.close()
})

/** Never closed, because that would drop the other driver's locks. */
const keptReaders: Array<DatabaseSync> = []

/** Guards a connection in WAL mode. Throws if another driver has its file open already. */
export const guardFile = (database: DatabaseSync): SqliteFile => {
  const path = String(database.prepare("PRAGMA database_list").get()?.["file"] ?? "")
  if (path === "") return unguarded(database)
  const { deletedLog, secondCopy, secondCopyIfDue } = watch(database, path)
  // While a reader is open, closing the writer leaves the log alone. A reader never deletes the log, even when the process exits.
  const reader = new DatabaseSync(path, { readOnly: true, timeout: 200 })
  reader.exec("PRAGMA schema_version")
  let refusal: string | undefined

  const isRefused = (findProblem: () => string | undefined): boolean => {
    if (refusal !== undefined) return true
    const problem = findProblem()
    if (problem === undefined) return false
    refusal = `${problem}; give Coterie a file of its own, or use this file only through node:sqlite, and restart`
    keptReaders.push(reader)
    database.close()
    return true
  }
  const check = (findProblem: () => string | undefined): void => {
    if (isRefused(findProblem)) throw new Error(`${path}: ${refusal}`)
  }

  check(secondCopy)
  return {
    database,
    use: (statements) => {
      check(() => deletedLog() ?? secondCopyIfDue())
      const result = statements()
      // No other process sees what was written to a deleted log.
      check(deletedLog)
      return result
    },
    close: () => {
      if (isRefused(() => deletedLog() ?? secondCopy())) return
      reader.close()
      database.close()
    }
  }
}

/** Counting takes long in a process with many sockets. With more descriptors than this, it gets only a share of the time. */
const counting = { descriptorsMax: 500, timeShare: 0.01 }

/** Each function says what has happened to the file, if anything. */
const watch = (database: DatabaseSync, path: string) => {
  const [log, index] = [fileAt(`${path}-wal`), fileAt(`${path}-shm`)]
  const otherTable = database.prepare(
    "SELECT 1 FROM sqlite_master WHERE tbl_name NOT IN ('coterie_lease', 'coterie_fence', 'lease_promise')"
  )
  let countAtMillis = 0

  const deletedLog = () =>
    log === undefined || isSame(log, fileAt(`${path}-wal`))
      ? undefined
      : "its write-ahead log was deleted, as happens when a second SQLite driver in one process closes the file"

  /** All connections of one copy share one descriptor for the log's index. */
  const secondCopy = () => {
    const [beganAtMillis, all] = [performance.now(), descriptors()]
    const copies = all.filter((descriptor) => index !== undefined && isSame(index, openFile(descriptor)))
    const pauseMillis = (performance.now() - beganAtMillis) / counting.timeShare
    countAtMillis = all.length > counting.descriptorsMax ? beganAtMillis + pauseMillis : 0
    return copies.length > 1
      ? "this process also has the file open through another SQLite driver, whose locks Coterie cannot see"
      : undefined
  }

  const secondCopyIfDue = () =>
    performance.now() >= countAtMillis && otherTable.get() !== undefined ? secondCopy() : undefined

  return { deletedLog, secondCopy, secondCopyIfDue }
}

const fileAt = (path: string): Stats | undefined => statSync(path, { throwIfNoEntry: false })

const isSame = (one: Stats, other: Stats | undefined): boolean =>
  one.ino === other?.ino && one.dev === other.dev

/** None on Windows. There a lock belongs to a descriptor, so the copies do see each other. */
const descriptors = (): ReadonlyArray<string> => {
  try {
    return readdirSync("/dev/fd")
  } catch {
    return []
  }
}

/** Undefined for a descriptor that was closed meanwhile. */
const openFile = (descriptor: string): Stats | undefined => {
  try {
    return fstatSync(Number(descriptor))
  } catch {
    return undefined
  }
}
