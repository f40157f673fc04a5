/**
 * `LeaseStore` in rqlite 8.41 or newer. Each change is one conditional statement in one request, and each read is
 * linearizable.
 *
 * The user needs the permissions `execute` and `query`.
 */
import { checkOptions, duration, timeProblem } from "@coterie/membership/internal/options"
import { Duration, Effect, Layer, Result, Schema } from "effect"

import { ProtocolViolation, Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import { hidePasswords } from "../../engines/core/hidePasswords.ts"
import { type HttpAnswer, IsUrgent, makeEngineHttp, passwordsIn, type Silence } from "../../engines/EngineHttp.ts"
import { EngineOrigin, EngineTls } from "../../engines/optionFields.ts"
import { rqliteHeaders } from "../../engines/rqlite/RqliteClient.ts"
import { RqliteAuth } from "../../engines/rqlite/RqliteOptions.ts"
import { makeEndpoints } from "../endpoints.ts"
import { createLeaseTable, leaseTable, type SqlStatement } from "../leaseSql.ts"
import { LeaseStore, type LeaseStoreError } from "../LeaseStore.ts"
import { ReadOnly } from "../readOnly.ts"
import { makeSqlLeaseStore, type RowChange } from "../sqlLeaseStore.ts"
import { connectionsMax, onceDone } from "../storeCall.ts"

export { leaseGuard } from "../leaseSql.ts"

/** Options of the store in `@coterie/election/store/rqlite`. */
export const RqliteLeaseOptions = Schema.Struct({
  /** The URLs of 1 to 32 nodes. When one fails, the store uses the next. */
  urls: Schema.NonEmptyArray(EngineOrigin).check(Schema.isMaxLength(32)),
  /** The credentials, if authentication is enabled. */
  auth: Schema.optionalKey(RqliteAuth),
  /** TLS for `https` URLs. */
  tls: Schema.optionalKey(EngineTls),
  /** The timeout of a call to the store. Default 2 s. */
  timeout: duration("2 seconds")
}).check(Schema.makeFilter((options) => timeProblem(options)))

/**
 * Keeps leases in the rqlite table `coterie_lease`, and creates it on first use. An invalid option is a defect
 * (`OptionInvalid`). The layer starts even if the cluster is down.
 */
export const layerRqlite = (options: (typeof RqliteLeaseOptions)["~type.make.in"]): Layer.Layer<LeaseStore> =>
  Layer.effect(LeaseStore, Effect.flatMap(checkOptions("store/rqlite", RqliteLeaseOptions, options), make))

const make = Effect.fnUntraced(function* (options: typeof RqliteLeaseOptions.Type) {
  const { execute, query } = yield* makeSql(options)
  const created = (yield* ReadOnly) ? Effect.void : yield* onceDone(execute(createLeaseTable(leaseTable)))
  const change = ({ statement }: RowChange) => Effect.map(execute(statement()), (rows) => rows === 1)
  return makeSqlLeaseStore({
    system: "rqlite",
    timeout: options.timeout,
    table: Effect.as(created, leaseTable),
    find: (statement) => Effect.map(query(statement), ([row]) => row),
    change,
    renew: (renewal) => Effect.provideService(change(renewal), IsUrgent, true)
  })
})

type Failure = LeaseStoreError["reason"]

/** Statements by HTTP, one to a request. */
const makeSql = Effect.fnUntraced(function* ({ auth, timeout, tls, urls }: typeof RqliteLeaseOptions.Type) {
  const http = yield* makeEngineHttp({
    engine: "rqlite",
    responseBytesMax: 262_144,
    hasFixedNodes: true,
    connections: connectionsMax
  })
  const headers = rqliteHeaders(auth, true)
  const atNode = makeEndpoints(urls)
  const ask = (origin: string, path: string, query: string, { parameters, sql }: SqlStatement) =>
    http
      .ask(
        { origin, tls },
        {
          method: "POST",
          path,
          query,
          headers,
          body: JSON.stringify([[sql, ...parameters]]),
          isRead: path === "/db/query",
          timeout
        }
      )
      .pipe(
        Effect.mapError((silence: Silence): Failure => silence),
        Effect.flatMap((answer) => readResult(answer, passwordsIn(headers)))
      )
  const linearizableTimeoutMillis = Math.ceil(Duration.toMillis(timeout) / 8)
  const read = (origin: string, level: string, statement: SqlStatement) =>
    ask(
      origin,
      "/db/query",
      `level=${level}&linearizable_timeout=${linearizableTimeoutMillis}ms&associative`,
      statement
    )
  return {
    /** Rows changed. */
    execute: (statement: SqlStatement) =>
      Effect.map(
        atNode((origin) => ask(origin, "/db/execute", "", statement)),
        ({ rows_affected }) => rows_affected ?? 0
      ),
    /** Rows found. */
    query: (statement: SqlStatement) =>
      atNode((origin) =>
        read(origin, "linearizable", statement).pipe(
          Effect.catchIf(awaitsNextWrite, () => read(origin, "strong", statement)),
          Effect.map(({ rows }) => rows ?? [])
        )
      )
  }
})

/**
 * After a change of members, rqlite's linearizable read waits for a log entry that the database never applies, until
 * the next write. A strong read goes through the log, so it succeeds, and it ends the wait for later reads too.
 */
const awaitsNextWrite = (failure: Failure): boolean =>
  failure._tag === "Unavailable" && failure.detail.includes("timeout waiting for fsm")

const StatementResult = Schema.Struct({
  error: Schema.optionalKey(Schema.String),
  rows_affected: Schema.optionalKey(Schema.Int),
  rows: Schema.optionalKey(Schema.Array(Schema.Unknown).check(Schema.isMaxLength(1)))
})
const Reply = Schema.Struct({
  /** Of the request as a whole. */
  error: Schema.optionalKey(Schema.String),
  results: Schema.Array(StatementResult).check(Schema.isMaxLength(1))
})
const decodeReply = Schema.decodeUnknownResult(Schema.fromJsonString(Reply))

const readResult = (
  { body, status }: HttpAnswer,
  passwords: ReadonlyArray<string>
): Effect.Effect<typeof StatementResult.Type, Failure> => {
  const detail = `it answered ${status} ${excerpt(body)}`.trim()
  // rqlite answers a wrong password and a missing permission alike, with an empty 401.
  if (status === 401 && body === "")
    return Effect.fail(
      new Unauthorized({
        detail: `${detail}: the credentials are wrong, or the user lacks the execute or query permission`
      })
    )
  if (status === 401 || status === 403) return Effect.fail(new Unauthorized({ detail }))
  // Without a leader rqlite answers 500 or 503 with plain text.
  if (status !== 200) return Effect.fail(new Unavailable({ detail }))
  const reply = decodeReply(body)
  if (Result.isFailure(reply)) return Effect.fail(new ProtocolViolation({ detail: reply.failure.message }))
  const { error, results } = reply.success
  if (error !== undefined) return Effect.fail(new Unavailable({ detail: excerpt(hidePasswords(error, passwords)) }))
  const [result] = results
  if (result?.error !== undefined)
    return Effect.fail(new ProtocolViolation({ detail: excerpt(hidePasswords(result.error, passwords)) }))
  return result === undefined ? Effect.fail(new ProtocolViolation({ detail: "no result" })) : Effect.succeed(result)
}

const excerpt = (text: string): string => text.slice(0, 200).trim()
