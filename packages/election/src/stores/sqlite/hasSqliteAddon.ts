/** Finds out whether this process has loaded a SQLite driver besides `node:sqlite`. */
import { readFileSync } from "node:fs"
import process from "node:process"

import { Schema } from "effect"

const isReport = Schema.is(Schema.Struct({ sharedObjects: Schema.Array(Schema.String) }))

/** Whether a native addon contains SQLite or links to it. This reads every addon, so ask it rarely. */
export const hasSqliteAddon = (): boolean =>
  loadedLibraries().some((path) => path.endsWith(".node") && usesSqlite(path))

const loadedLibraries = (): ReadonlyArray<string> => {
  const excludeNetwork: unknown = Reflect.get(process.report, "excludeNetwork")
  // Otherwise the report blocks the process while it looks up the name of each socket's peer.
  Reflect.set(process.report, "excludeNetwork", true)
  const report = process.report.getReport()
  Reflect.set(process.report, "excludeNetwork", excludeNetwork)
  return isReport(report) ? report.sharedObjects : []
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
