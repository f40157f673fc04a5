/**
 * Statements to PostgreSQL, each sent whole with the settings that it needs: nothing is left in the session, so that a pooler may stand in
 * between in any mode.
 */
import { Data, Duration, Effect, Redacted, type Scope } from "effect"
import type { Pool, PoolConfig, QueryConfig, QueryResult } from "pg"

import { hidePasswords } from "../../engines/core/hidePasswords.ts"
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

/** Runs one statement in a transaction of its own. */
export type RunStatement = (statement: SqlStatement) => Effect.Effect<QueryResult<Row>, PostgresFailed>

/** Connects when first asked; the connections close with the scope. */
export const makePostgresClient = Effect.fnUntraced(function* (pg: Pg, target: PostgresTarget) {
  const { config, passwords } = connectionsTo(pg, target)
  const pool = yield* openPool(pg, config, target.timeout)
  const timeoutMillis = Math.ceil(Duration.toMillis(target.timeout))
  const settings = settingsFor(timeoutMillis)
  const run: RunStatement = (statement) =>
    Effect.tryPromise({
      try: async () => {
        // Several statements in one text are one transaction, and have one result each.
        const text = `${settings}; ${withLiterals(pg, statement)}`
        return lastOf(await pool.query({ text, types, query_timeout: timeoutMillis } as QueryConfig))
      },
      catch: (cause) => failureOf(cause, target, passwords())
    })
  return run
})

/** The application may have told `pg` to parse numbers in its own way, for its pool or for the whole process. */
const types = {
  getTypeParser: (type: number) => (text: string) => (type === booleanType ? text === "t" : text)
}

const booleanType = 16

/** The types of `pg` know of one result only. */
const lastOf = (results: QueryResult<Row> | ReadonlyArray<QueryResult<Row>>): QueryResult<Row> => {
  const last = "at" in results ? results.at(-1) : results
  if (last === undefined) throw new Error("PostgreSQL answered nothing")
  return last
}

/**
 * The timeout has a statement that was given up here end there too, rather than wait for a lock. A commit that does not wait for the disk,
 * or for the standbys that the server waits for, would let a crash take an epoch back, and with it a fencing token. Under a
 * stricter default isolation, the loser of a race for the lease would get an error instead of an answer.
 */
const settingsFor = (timeoutMillis: number): string =>
  [
    "SET TRANSACTION ISOLATION LEVEL READ COMMITTED",
    `SET LOCAL statement_timeout = ${timeoutMillis}`,
    `SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') <> 'remote_apply'`
  ].join("; ")

/** The text of a statement with its parameters in it, since several statements in one text take none. */
const withLiterals = (pg: Pg, { parameters, sql }: SqlStatement): string =>
  sql.replaceAll(/\?(\d)/g, (_, position: string) => literal(pg, parameters[Number(position) - 1] ?? null))

const literal = ({ escapeLiteral }: Pg, value: SqlValue): string =>
  value === null ? "NULL" : typeof value === "number" ? String(value) : escapeLiteral(value)

/** Two connections: a statement that waits for a lock must not keep the renewal waiting. */
const openPool = (
  pg: Pg,
  config: PoolConfig,
  timeout: Duration.Duration
): Effect.Effect<Pool, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const pool = new pg.Pool({ ...config, max: 2, allowExitOnIdle: true })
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
  if (!unknownAuthority.has(state)) return new PostgresFailed({ detail, state })
  // Unlike psql, pg verifies the certificate with sslmode=require, which is what hosted databases put in their URLs.
  const remedy = !Redacted.isRedacted(server)
    ? "set ssl.ca of the pool to the certificate of the server's CA"
    : tls === undefined
      ? "add sslrootcert=FILE with the server's CA certificate to the URL, or set sslmode=no-verify to encrypt without verifying the server"
      : "set tls.ca to the server's CA certificate, or tls.rejectUnauthorized to false to encrypt without verifying the server"
  return new PostgresFailed({ detail: `${detail}; ${remedy}`, state })
}
