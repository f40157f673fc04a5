/** Finds out whether this process has loaded a SQLite driver besides `node:sqlite`. */
import { readFileSync } from "node:fs"
import process from "node:process"

/** What each addon was found to be. An addon is never unloaded, so each is read only once. */
const verdicts = new Map<string, boolean>()

/** Whether a native addon contains SQLite or links to it. */
export const hasSqliteAddon = (): boolean =>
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
