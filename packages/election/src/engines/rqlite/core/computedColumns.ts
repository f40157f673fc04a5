/** Columns that each node fills in from its own clock, or at random. rqlite rewrites such functions in statements, but not in the schema. */

const varying =
  /\bcurrent_(time|date)|'now'|"now"|\brandom(blob)?\s*\(|\b(date|time|datetime|julianday|unixepoch)\s*\(\s*('subsec\w*'\s*)?\)|\bstrftime\s*\(\s*'[^']*'\s*\)/i

/** Whether the column's default computes such a value, or a trigger may write one to it. */
export const isComputedByNode = ([
  ,
  column = "",
  fallback = "",
  triggers = ""
]: ReadonlyArray<string>): boolean =>
  varying.test(fallback) ||
  triggers.split(";").some((statement) => varying.test(statement) && writes(statement, column))

/** An `INSERT` without a list of columns writes them all, but the trigger then does not name the column. */
const writes = (statement: string, column: string): boolean => {
  const [, targets = ""] = /\b(?:set|into)\b(.*?)(?:\b(?:where|values|select)\b|$)/is.exec(statement) ?? []
  return targets
    .toLowerCase()
    .split(/[^\p{L}\d_]+/u)
    .includes(column.toLowerCase())
}
