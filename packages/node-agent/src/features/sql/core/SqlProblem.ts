/** What the console reports to a client, in PostgreSQL's terms. */

/**
 * The SQLSTATE codes that the console itself reports. Scripts match them, and docs/reference/tables.md lists those of a
 * commit.
 */
export const sqlState = {
  warning: "01000",
  protocolViolation: "08P01",
  notSupported: "0A000",
  invalidValue: "22023",
  readOnly: "25006",
  invalidPassword: "28P01",
  serializationFailure: "40001",
  completionUnknown: "40003",
  notPermitted: "42501",
  syntaxError: "42601",
  undefinedObject: "42704",
  tooManyConnections: "53300",
  limitExceeded: "54000",
  refused: "55000",
  cancelled: "57014",
  engineEnded: "57P02",
  unavailable: "58000"
} as const

/** An error or a notice. */
export interface SqlProblem {
  /** Its SQLSTATE. */
  readonly code: string
  readonly message: string
  readonly detail?: string | undefined
  readonly hint?: string | undefined
  /** The character of the query that it points at; the first is 1. */
  readonly position?: number | undefined
}
