/**
 * Says what the result of `PRAGMA quick_check(1)` means. Inspections, backups and restores all go by this function.
 *
 * SQLite checks two things in one statement: first the file's pages, and then whether the rows fit the schema. Only the
 * first is about the disk. A tenant can fail the second on sound replicas: a generated column meets an old row of
 * invalid JSON, or a full-text index is written one request after its table. If that counted as damage, the group could
 * be neither repaired nor restored.
 *
 * The check stops at its first complaint, so a complaint about the content also shows that the pages are sound.
 * Complaints quote the names of tables, which the tenant has chosen, so each pattern is anchored at the start.
 */

/** The first row of the result, or the error with which the statement has failed. */
export type QuickCheck = { readonly row: string } | { readonly error: string }

/**
 * - `sound`: it has found nothing.
 * - `brokenPages`: the file is damaged.
 * - `content`: the pages are sound, and the complaint is at most a warning.
 * - `schema`: this SQLite cannot parse the schema. It may be older than the one that wrote it.
 * - `unchecked`: the check has not run, or not to its end.
 */
export type PageVerdict = "brokenPages" | "content" | "schema" | "sound" | "unchecked"

/** A page that nothing uses does no harm. */
const brokenInRow = /^(\*\*\* in database \w+ \*\*\*(?!\nPage \d+:? (is )?never used$)|wrong # of entries in index)/

const brokenInError = /^(database disk image is malformed|file is not a database|disk I\/O error)/

/**
 * An expression of the schema has failed on a row. A missing function or collation fails earlier, before any page is
 * read.
 */
const contentInError =
  /^(malformed JSON|bad JSON path|JSON |integer overflow|string or blob too big|non-deterministic use|cannot store |ESCAPE expression|LIKE or GLOB|fts\d:|malformed inverted index)/

/** The verdict on a database. */
export const pageVerdict = (result: QuickCheck): PageVerdict => {
  if ("row" in result) return result.row === "ok" ? "sound" : brokenInRow.test(result.row) ? "brokenPages" : "content"
  if (brokenInError.test(result.error)) return "brokenPages"
  if (result.error.startsWith("malformed database schema")) return "schema"
  return contentInError.test(result.error) ? "content" : "unchecked"
}
