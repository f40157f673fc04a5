/** Columns that each node fills in from its own clock, or at random. rqlite rewrites such functions in statements, but not in the schema. */

const varying =
  /\bcurrent_(time|date)|'now'|"now"|\brandom(blob)?\s*\(|\b(date|time|datetime|julianday|unixepoch)\s*\(\s*('subsec\w*'\s*)?\)|\bstrftime\s*\(\s*'[^']*'\s*\)/i

/** Whether the column's default computes such a value, or a trigger may write one to it. */
export const isComputedByNode = ([
  table = "",
  column = "",
  fallback = "",
  triggers = ""
]: ReadonlyArray<string>): boolean =>
  varying.test(fallback) ||
  triggers.split(";").some((statement) => varying.test(statement) && writes(statement, table, column))

const wordsIn = (sql: string): ReadonlyArray<string> => sql.toLowerCase().match(/[\p{L}\d_]+/gu) ?? []

/** An `INSERT` without a list of columns writes them all. */
const writes = (statement: string, table: string, column: string): boolean => {
  const body = statement.replace(/^.*?\bbegin\b/is, "")
  const [, target = ""] = /\b(?:update|into)\b(.*?)(?:\b(?:where|values|select)\b|$)/is.exec(body) ?? []
  const [name, ...columns] = wordsIn(target)
  return name === table.toLowerCase() && (columns.length === 0 || columns.includes(column.toLowerCase()))
}
