/**
 * Finds the columns whose values may differ between sound nodes.
 *
 * rqlite replaces `random()` and the current time in a statement before it enters the log, but not in the schema. So
 * with `id DEFAULT (random())`, each node computes an id of its own. The difference then spreads without any fault: a
 * trigger copies the id to another table, a full-text index stores it, and a table `WITHOUT ROWID` is sorted by it.
 * None of that may count against a node.
 */

const varying =
  /\bcurrent_(time|date)|'now'|"now"|\brandom(blob)?\s*\(|\b(date|time|datetime|julianday|unixepoch)\s*\(\s*('subsec\w*'\s*)?\)|\bstrftime\s*\(\s*'[^']*'\s*\)/i

/**
 * A table, a column, its default, the triggers that name the table, and `index` for a virtual table's storage or
 * `sortKey` for a key without a rowid.
 */
type Column = ReadonlyArray<string>

const nameOf = ([table, column]: Column): string => `${table}.${column}`

/** Whether one of its triggers' statements that match may write to it. */
const isWritten = ([table = "", column = "", , triggers = ""]: Column, by: RegExp): boolean =>
  triggers.split(";").some((statement) => by.test(statement) && writes(statement, table, column))

/**
 * `computed` are the columns, as `table.column`, that each node fills in by itself. `derived` are the columns and
 * tables that may differ as a result, and `random` those with a random default. `holdsTimes` names the columns to which
 * a client sends `CURRENT_TIMESTAMP`.
 */
export const computedAmong = (columns: ReadonlyArray<Column>, holdsTimes: (name: string) => boolean = () => false) => {
  const computed = columns.filter(
    (column) => varying.test(column[2] ?? "") || isWritten(column, varying) || holdsTimes(nameOf(column))
  )
  if (computed.length === 0) return { computed: [] }
  const reordered = new Set(computed.filter((column) => column[4] === "sortKey").map(([table]) => table))
  const indexes = columns.filter((column) => column[4] === "index")
  const copies = columns.filter((column) => reordered.has(column[0]) || isWritten(column, /\b(new|select)\b/i))
  const derived = [...[...indexes, ...copies].map(nameOf), ...indexes.map(([table = ""]) => table)]
  return {
    computed: computed.map(nameOf),
    derived: [...new Set(derived)],
    random: computed.filter((column) => /\brandom/i.test(column[2] ?? "")).map(nameOf)
  }
}

const wordsIn = (sql: string): ReadonlyArray<string> => sql.toLowerCase().match(/[\p{L}\d_]+/gu) ?? []

/** An `INSERT` without a list of columns writes them all. */
const writes = (statement: string, table: string, column: string): boolean => {
  const body = statement.replace(/^.*?\bbegin\b/is, "")
  const [, target = ""] = /\b(?:update|into)\b(.*?)(?:\b(?:where|values|select)\b|$)/is.exec(body) ?? []
  const [name, ...columns] = wordsIn(target)
  return name === table.toLowerCase() && (columns.length === 0 || columns.includes(column.toLowerCase()))
}
