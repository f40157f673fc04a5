/**
 * Notices a second copy of SQLite in this process, such as that of `better-sqlite3`, at a file that we use.
 *
 * File locks belong to a process, so two copies in one process do not see each other's locks. Each may write beside the other, and the first
 * to close deletes the write-ahead log that the other still uses (sqlite.org, "How To Corrupt An SQLite Database File", section 2.2).
 */
import { fstatSync, readdirSync, type Stats, statSync } from "node:fs"
import { performance } from "node:perf_hooks"
import type { DatabaseSync } from "node:sqlite"

/** Counting open files takes long in a process with many sockets, so it gets at most this share of the time. */
const timeShare = 0.01

const ownTables = "'coterie_lease', 'coterie_fence', 'lease_promise'"

/** Watches a file that `database` has open in WAL mode. Each function says what has happened to the file, if anything. */
export const watchForOtherDriver = (database: DatabaseSync, path: string) => {
  const [log, index] = [fileAt(`${path}-wal`), fileAt(`${path}-shm`)]
  const otherTable = database.prepare(`SELECT 1 FROM sqlite_master WHERE tbl_name NOT IN (${ownTables})`)
  let countAtMillis = 0

  const deletedLog = (): string | undefined =>
    log === undefined || isSame(log, fileAt(`${path}-wal`))
      ? undefined
      : "its write-ahead log was deleted, which happens when this process also uses the file through another SQLite driver"

  /** All connections of one copy share one descriptor for the log's index. */
  const secondCopy = (): string | undefined =>
    index !== undefined && descriptors().filter((one) => isSame(index, openFile(one))).length > 1
      ? "this process also has the file open through another SQLite driver"
      : undefined

  const secondCopyIfDue = (): string | undefined => {
    const beganAtMillis = performance.now()
    if (beganAtMillis < countAtMillis || otherTable.get() === undefined) return undefined
    const found = secondCopy()
    const tookMillis = performance.now() - beganAtMillis
    countAtMillis = descriptors().length < 1000 ? 0 : beganAtMillis + tookMillis / timeShare
    return found
  }

  return {
    thoroughly: () => deletedLog() ?? secondCopy(),
    quickly: () => deletedLog() ?? secondCopyIfDue()
  }
}

const fileAt = (path: string): Stats | undefined => statSync(path, { throwIfNoEntry: false })

const isSame = (one: Stats, other: Stats | undefined): boolean =>
  one.ino === other?.ino && one.dev === other.dev

/** None on Windows, whose locks belong to a descriptor, so that copies do see each other. */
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
