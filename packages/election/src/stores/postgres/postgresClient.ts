/**
 * Statements to PostgreSQL, each sent whole with the settings that it needs: nothing is left in the session, so that a
 * pooler may stand in between in any mode.
 */
import { Array as Arr, Data, Duration, Effect, Redacted, type Scope } from "effect"
import type { Pool, PoolConfig, QueryConfig, QueryResult } from "pg"

import { hidePasswords } from "../../engines/core/hidePasswords.ts"
import { batched } from "../batched.ts"
import type { SqlStatement, SqlValue } from "../leaseSql.ts"
import type { Pg } from "./loadPg.ts"
import { connectionsTo, type PostgresTarget } from "./postgresConnections.ts"
import { stateOf } from "./postgresStates.ts"

/** What PostgreSQL, or the way to it, says of a statement that failed. */
export class PostgresFailed extends Data.TaggedError("PostgresFailed")<{
  /** SQLSTATE; empty when no server said it. */
  readonly state: string
  readonly detail: string
}> {}

/** A row by the names of its columns. */
export type Row = Readonly<Record<string, unknown>>

/** What a statement has found or changed. */
export type StatementResult = QueryResult<Row>

/** Runs a statement, perhaps in one transaction with those of other callers. */
export type RunStatement = (statement: SqlStatement) => Effect.Effect<StatementResult, PostgresFailed>

type RunStatements = (
  statements: ReadonlyArray<SqlStatement>
) => Effect.Effect<ReadonlyArray<StatementResult>, PostgresFailed>

/** The ways to the server. Each kind of work has connections of its own, so that it waits behind no other kind. */
export interface PostgresClient {
  /** For a statement that waits for no lock. */
  readonly run: RunStatement
  readonly renew: RunStatement
  /** Runs these in one transaction, beside the renewals. */
  readonly urgently: RunStatements
  /**
   * Runs each list in a transaction of its own, so that one which waits holds no lock of the earlier ones. Returns the
   * last result of each.
   */
  readonly waitingForLocks: (transactions: ReadonlyArray<ReadonlyArray<SqlStatement>>) => ReturnType<RunStatements>
}

/** Connects when first asked; the connections close with the scope. */
export const makePostgresClient = Effect.fnUntraced(function* (pg: Pg, target: PostgresTarget) {
  const { config, passwords } = connectionsTo(pg, target)
  const open = (max: number) => openPool(pg, { ...config, max }, target.timeout)
  const usual = yield* open(1)
  const urgent = yield* open(2)
  const waiting = yield* open(1)
  const timeoutMillis = Math.ceil(Duration.toMillis(target.timeout))
  const settings = settingsFor(timeoutMillis)

  /** Several statements in one text have one result each. */
  const send = (pool: Pool, texts: ReadonlyArray<string>) =>
    Effect.tryPromise({
      try: async () => {
        const text = texts.join("; ")
        const results = [await pool.query<Row>({ text, types, query_timeout: timeoutMillis } as QueryConfig)].flat()
        if (results.length !== texts.length) throw new Error("PostgreSQL did not answer every statement")
        return results
      },
      catch: (cause) => failureOf(cause, target, passwords())
    })

  const inOneTransaction =
    (pool: Pool): RunStatements =>
    (statements) =>
      Effect.map(send(pool, [...settings, ...statements.map((one) => withLiterals(pg, one))]), (results) =>
        results.slice(settings.length)
      )

  const inBatches = (pool: Pool): RunStatement =>
    batched((statements: ReadonlyArray<SqlStatement>) => {
      const ordered = statements.toSorted(byRow)
      return Effect.map(inOneTransaction(pool)(ordered), (results) =>
        statements.map((statement) => Arr.getUnsafe(results, ordered.indexOf(statement)))
      )
    })

  const waitingForLocks: PostgresClient["waitingForLocks"] = (transactions) => {
    const texts = transactions.flatMap((statements) => [
      "BEGIN",
      ...settings,
      ...statements.map((one) => withLiterals(pg, one)),
      "COMMIT"
    ])
    return Effect.map(send(waiting, texts), (results) => results.filter((_, index) => texts[index + 1] === "COMMIT"))
  }

  return {
    run: inBatches(usual),
    renew: inBatches(urgent),
    urgently: inOneTransaction(urgent),
    waitingForLocks
  } satisfies PostgresClient
})

/** The first parameter names a statement's row. Transactions that lock rows in one order cannot deadlock. */
const byRow = ({ parameters: [one] }: SqlStatement, { parameters: [other] }: SqlStatement): number =>
  Number(String(one) > String(other)) - Number(String(one) < String(other))

/** The application may have told `pg` to parse numbers in its own way, for its pool or for the whole process. */
const types = {
  getTypeParser: (type: number) => (text: string) => (type === booleanType ? text === "t" : text)
}

const booleanType = 16

/**
 * The timeout has a statement that was given up here end there too, rather than wait for a lock. A commit that does not
 * wait for the disk, or for the standbys that the server waits for, would let a crash take an epoch back, and with it a
 * fencing token. Under a stricter default isolation, the loser of a race for the lease would get an error instead of an
 * answer.
 */
const settingsFor = (timeoutMillis: number): ReadonlyArray<string> => [
  "SET TRANSACTION ISOLATION LEVEL READ COMMITTED",
  `SET LOCAL statement_timeout = ${timeoutMillis}`,
  `SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') <> 'remote_apply'`
]

/** The text of a statement with its parameters in it, since several statements in one text take none. */
const withLiterals = (pg: Pg, { parameters, sql }: SqlStatement): string =>
  sql.replaceAll(/\?(\d)/g, (_, position: string) => literal(pg, parameters[Number(position) - 1] ?? null))

const literal = ({ escapeLiteral }: Pg, value: SqlValue): string =>
  value === null ? "NULL" : typeof value === "number" ? String(value) : escapeLiteral(value)

const openPool = (pg: Pg, config: PoolConfig, timeout: Duration.Duration): Effect.Effect<Pool, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const pool = new pg.Pool({ ...config, allowExitOnIdle: true })
      // Of an idle connection: the next statement opens a new one, and fails if it cannot.
      pool.on("error", () => {})
      return pool
    }),
    // A server that hangs must not keep the process.
    (pool) => Effect.promise(() => pool.end()).pipe(Effect.timeoutOption(timeout), Effect.asVoid)
  )

/** Node's codes for a certificate whose CA it does not know. */
const unknownAuthority: ReadonlySet<string> = new Set([
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE"
])

const failureOf = (
  cause: unknown,
  { server, tls }: PostgresTarget,
  passwords: ReadonlyArray<string>
): PostgresFailed => {
  const state = stateOf(cause)
  // An error of several connection attempts has a code and no message.
  const detail = hidePasswords(cause instanceof Error ? cause.message : String(cause), passwords) || state
  const remedy = tlsRemedy(state, !Redacted.isRedacted(server) ? "pool" : tls === undefined ? "url" : "tls")
  return new PostgresFailed({ detail: remedy === undefined ? detail : `${detail}; ${remedy}`, state })
}

/** The settings for TLS, by where they are given. */
const tlsSettings = {
  pool: {
    ca: "set ssl.ca of the pool to the certificate of the server's CA",
    client: "set ssl.cert and ssl.key of the pool",
    unverified: "set ssl.rejectUnauthorized to false"
  },
  url: {
    ca: "add sslrootcert=FILE with the server's CA certificate to the URL",
    client: "add sslcert=FILE and sslkey=FILE to the URL",
    unverified: "set sslmode=no-verify"
  },
  tls: {
    ca: "set tls.ca to the server's CA certificate",
    client: "set tls.cert and tls.key",
    unverified: "set tls.rejectUnauthorized to false"
  }
}

/** Unlike psql, pg verifies the certificate with sslmode=require, which is what hosted databases put in their URLs. */
const tlsRemedy = (code: string, source: keyof typeof tlsSettings): string | undefined => {
  const { ca, client, unverified } = tlsSettings[source]
  const waiver = `or ${unverified} to encrypt without verifying the server`
  if (unknownAuthority.has(code)) return `${ca}, ${waiver}`
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") return `use a host name that the certificate lists, ${waiver}`
  if (/^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/.test(code)) return `renew the certificate or correct the clock, ${waiver}`
  return /ALERT_.*(CERTIFICATE|UNKNOWN_CA)/.test(code)
    ? `${client}, with a certificate that the server accepts`
    : undefined
}
