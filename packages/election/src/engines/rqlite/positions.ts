/** The positions of an rqlite group: the one that a majority confirms, and the one that local reads see. */
import { Duration, Effect, Result, Schema } from "effect"

import { ProtocolViolation, type ReadableState, Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import { type EngineHooks, type HttpAnswer, makeEngineHttp } from "../EngineHttp.ts"
import { failureReason } from "../failureReason.ts"
import type { Reason } from "../transferLeadership.ts"
import { readFailure } from "./core/rqliteAnswers.ts"
import type { Driver } from "./driver.ts"
import { makeReadable, type NodeRequests } from "./duringLongWrites.ts"
import { violation } from "./replies.ts"
import { type RqliteEndpoint, rqliteHeaders } from "./RqliteClient.ts"

export const makePositions = Effect.fnUntraced(function* ({ client, directory, options }: Driver, hooks: EngineHooks) {
  const { responseBytesMax, statusTimeout: timeout } = options
  const connect = makeEngineHttp({ ...hooks, engine: "rqlite", responseBytesMax })
  // Queries hang behind a cut, and statuses during a long write. Each kind has its own connections, so that nothing else waits behind them.
  const forQueries = yield* connect
  const forVars = yield* connect
  const scope = yield* Effect.scope
  const readables = new Map<string, ReturnType<typeof makeReadable>>()
  const requestsTo = (endpoint: RqliteEndpoint): NodeRequests => {
    const get = { method: "GET", headers: rqliteHeaders(endpoint.auth, false), timeout } as const
    return {
      status: client.ask(endpoint, { method: "GET", path: "/status", timeout }).pipe(
        Effect.flatMap((answer) => decoded("/status", answer, decodeStatus)),
        Effect.map(stateIn)
      ),
      vars: Effect.map(forVars.ask(endpoint, { ...get, path: "/debug/vars" }), ({ body }) =>
        Result.getOrUndefined(decodeVars(body))
      ),
      collect: Effect.ignore(forVars.ask(endpoint, { ...get, path: "/debug/pprof/heap", query: "gc=1" }))
    }
  }
  // Only a strong query reports its index. The local node forwards it to the leader, which appends it to the log.
  const query = `q=SELECT%201&level=strong&raft_index&timeout=${Math.ceil(Duration.toMillis(timeout))}ms`
  return {
    confirmed: Effect.fnUntraced(function* (group: string): Effect.fn.Return<number, Reason> {
      const endpoint = yield* directory.find(group)
      const headers = rqliteHeaders(endpoint.auth, false)
      return yield* indexIn(
        yield* forQueries.ask(endpoint, { method: "GET", path: "/db/query", query, headers, timeout })
      )
    }),
    readable: Effect.fnUntraced(function* (group: string): Effect.fn.Return<ReadableState, Reason> {
      const endpoint = yield* directory.find(group)
      const readable = readables.get(endpoint.origin) ?? makeReadable(scope)
      readables.set(endpoint.origin, readable)
      return yield* readable(requestsTo(endpoint))
    })
  }
})

const decodeQuery = Schema.decodeUnknownResult(
  Schema.fromJsonString(
    Schema.Struct({
      raft_index: Schema.optionalKey(Schema.Natural),
      error: Schema.optionalKey(Schema.String)
    })
  )
)

const indexIn = Effect.fnUntraced(function* (answer: HttpAnswer) {
  const { error, raft_index: index = 0 } = yield* decoded("/db/query", answer, decodeQuery)
  if (error !== undefined) return yield* new Unavailable({ detail: error.slice(0, 200) })
  if (index > 0) return index
  return yield* new ProtocolViolation({
    detail: "GET /db/query gave no raft_index; use rqlite 8.41 or newer"
  })
})

const Status = Schema.Struct({
  node: Schema.Struct({ start_time: Schema.String }),
  store: Schema.Struct({
    /** `raft.applied_index` will not do: it runs ahead of the data. */
    fsm_index: Schema.optionalKey(Schema.Natural),
    db_applied_index: Schema.optionalKey(Schema.Natural),
    sqlite3: Schema.optionalKey(
      Schema.NullOr(
        Schema.Struct({
          last_modified: Schema.optionalKey(Schema.String),
          wal_size: Schema.optionalKey(Schema.Natural)
        })
      )
    )
  })
})
const decodeStatus = Schema.decodeUnknownResult(Schema.fromJsonString(Status))

const decodeVars = Schema.decodeUnknownResult(
  Schema.fromJsonString(
    Schema.Struct({
      memstats: Schema.Struct({ NumGC: Schema.Natural, PauseEnd: Schema.Array(Schema.Finite) }),
      store: Schema.Struct({ num_restores: Schema.Natural })
    })
  )
)

const stateIn = ({ node, store }: typeof Status.Type): ReadableState => {
  // `db_applied_index` misses a write with RETURNING that came through /db/request. The files show that one too.
  const marks = [store.db_applied_index, store.sqlite3?.last_modified, store.sqlite3?.wal_size]
  return {
    position: store.fsm_index,
    run: node.start_time,
    lastChange: marks.includes(undefined) ? undefined : marks.join(" "),
    survivesRestarts: false
  }
}

const decoded = <A>(
  path: string,
  answer: HttpAnswer,
  decode: (body: string) => Result.Result<A, { readonly message: string }>
): Effect.Effect<A, Reason> => {
  const failure = readFailure(path, answer)
  if (failure?._tag === "Unauthorized") {
    // rqlite answers a wrong password and a missing permission alike.
    const permission =
      path === "/status" ? "permission status" : "permission query, and after rqlite 10.11.2 also execute"
    const detail = `${failure.detail}; check the username and the password, and that the user has the ${permission}`
    return Effect.fail(new Unauthorized({ detail }))
  }
  if (failure !== undefined) return Effect.fail(failureReason(failure))
  const reply = decode(answer.body)
  return Result.isSuccess(reply) ? Effect.succeed(reply.success) : Effect.fail(violation(path, reply.failure.message))
}
