/** The error codes of PostgreSQL (SQLSTATE) that the store and the fence act on. */

/** Codes by their meaning. */
export const states = {
  aborted: "25P02",
  idleTooLong: "25P03",
  invalidText: "22P02",
  noRight: "42501",
  noSchema: "3F000",
  noTable: "42P01"
} as const

/** The code of an error of `pg`: the server's SQLSTATE, or Node's code for the connection. Empty when it has none. */
export const stateOf = (cause: unknown): string =>
  cause instanceof Error && "code" in cause && typeof cause.code === "string" ? cause.code : ""

/**
 * Whether `CREATE TABLE IF NOT EXISTS` lost a race. By how far it got, it reports a duplicate key in the catalog, table
 * or type.
 */
export const isCreatedMeanwhile = (state: string): boolean => ["23505", "42P07", "42710"].includes(state)
