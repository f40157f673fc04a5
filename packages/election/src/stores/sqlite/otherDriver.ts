/**
 * Gives a file up once a second copy of SQLite in this process uses it, such as that of `better-sqlite3`.
 *
 * File locks belong to a process, so two copies in one process do not see each other's locks. Each may write beside the
 * other, and the first to close deletes the write-ahead log that the other still uses (sqlite.org, "How To Corrupt An
 * SQLite Database File", section 2.2).
 */
import { existsSync, fstatSync, readdirSync, readFileSync, realpathSync, type Stats, statSync } from "node:fs"
import { performance } from "node:perf_hooks"
import process from "node:process"
import { DatabaseSync } from "node:sqlite"
import { pathToFileURL } from "node:url"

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
const keptReaders: Array<{ readonly file: Stats | undefined; readonly reader: DatabaseSync }> = []

const remedy = "give Coterie a file of its own, or use this file only through node:sqlite, and restart"

const openElsewhere =
  "this process also has the file open through another SQLite driver, whose locks Coterie cannot see"

/**
 * Throws if another driver has the file open. Call it before opening the file: even a read could undo that driver's
 * open transaction.
 */
export const refuseOtherDriver = (path: string): void => {
  const problem = existsSync(path) ? findOtherDriver(realpathSync(path)) : undefined
  if (problem !== undefined) throw new Error(`${path}: ${problem}`)
}

const findOtherDriver = (path: string): string | undefined => {
  const file = statSync(path)
  const index = fileAt(`${path}-shm`)
  if (timesOpen(file) === 0) return undefined
  if (keptReaders.some((kept) => isSame(file, kept.file))) return `${openElsewhere}; ${remedy}`
  if (timesOpen(index) > 0) return sharesIndex(path, index) ? undefined : `${openElsewhere}; ${remedy}`
  // Without a write-ahead log, nothing shows which copy of SQLite a descriptor belongs to.
  return hasSqliteAddon()
    ? `this process has the file open already and has loaded another SQLite driver, whose locks Coterie cannot see; ${remedy}. If only node:sqlite has it open, first run PRAGMA journal_mode = WAL there, and then read a table`
    : undefined
}

/**
 * Whether our copy of SQLite is the only one that has the log's index open. A connection that may write to the index
 * would reset it.
 */
const sharesIndex = (path: string, index: Stats | undefined): boolean => {
  const reader = new DatabaseSync(new URL("?readonly_shm=1", pathToFileURL(path)), { readOnly: true })
  try {
    reader.exec("PRAGMA schema_version")
  } catch {
    // Only the descriptors matter here. The connection that follows reports any other problem.
  }
  const isShared = timesOpen(index) === 1
  if (isShared) reader.close()
  else keptReaders.push({ file: fileAt(path), reader })
  return isShared
}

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
    refusal = `${problem}; ${remedy}`
    keptReaders.push({ file: fileAt(path), reader })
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

/**
 * Counting takes long in a process with many sockets. With more descriptors than this, it gets only a share of the
 * time.
 */
const counting = { descriptorsMax: 500, timeShare: 0.01 }

/** Each function says what has happened to the file, if anything. */
const watch = (database: DatabaseSync, path: string) => {
  const log = fileAt(`${path}-wal`)
  const index = fileAt(`${path}-shm`)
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
    const beganAtMillis = performance.now()
    const all = descriptors()
    const copies = timesOpen(index, all)
    const pauseMillis = (performance.now() - beganAtMillis) / counting.timeShare
    countAtMillis = all.length > counting.descriptorsMax ? beganAtMillis + pauseMillis : 0
    return copies > 1 ? openElsewhere : undefined
  }

  const secondCopyIfDue = () =>
    performance.now() >= countAtMillis && otherTable.get() !== undefined ? secondCopy() : undefined

  return { deletedLog, secondCopy, secondCopyIfDue }
}

/** What each addon was found to be. An addon is never unloaded, so each is read only once. */
const verdicts = new Map<string, boolean>()

/** Whether a native addon contains SQLite or links to it. */
const hasSqliteAddon = (): boolean =>
  loadedAddons().some((path) => {
    if (!verdicts.has(path)) verdicts.set(path, usesSqlite(path))
    return verdicts.get(path) === true
  })

/** `process.report` lists them too, but it blocks until every worker thread has responded. */
const loadedAddons = (): ReadonlyArray<string> => {
  try {
    return readFileSync("/proc/self/maps", "utf8").match(/\/.*\.node(?=( \(deleted\))?$)/gm) ?? []
  } catch {
    // Outside Linux, only the addons that this thread has required are known.
    const { cache } = process.getBuiltinModule("node:module").createRequire(process.execPath)
    return Object.keys(cache).filter((path) => path.endsWith(".node"))
  }
}

const usesSqlite = (addon: string): boolean => {
  try {
    const code = readFileSync(addon)
    return code.includes("sqlite_master") || code.includes("sqlite3_open")
  } catch {
    // A deploy has removed the file, so only its name is left to judge by.
    return /sql/i.test(addon)
  }
}

/** Undefined if there is no such file. */
const fileAt = (path: string): Stats | undefined => statSync(path, { throwIfNoEntry: false })

const isSame = (one: Stats, other: Stats | undefined): boolean => one.ino === other?.ino && one.dev === other.dev

/**
 * How many of the descriptors refer to this file. It does not open the file, because closing a descriptor drops all
 * locks of the process on that file.
 */
const timesOpen = (file: Stats | undefined, among = descriptors()): number =>
  file === undefined ? 0 : among.filter((descriptor) => isSame(file, openFile(descriptor))).length

/** This process's open descriptors. None on Windows, where a lock belongs to a descriptor, so the copies see each other. */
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
