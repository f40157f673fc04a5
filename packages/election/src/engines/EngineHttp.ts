/**
 * HTTP to an engine's nodes: pooled, bounded in time and size, and counted. Which calls there are is for the driver's
 * own client to say.
 *
 * No redirect is followed, so that credentials go nowhere but to the node they are for.
 */
import type { HttpFailure } from "@coterie/membership/internal/httpPool"
import { refuseUnknown } from "@coterie/membership/internal/options"
import { Context, Duration, Effect, Metric, RcMap, Redacted, type Scope, Semaphore } from "effect"

import { ProtocolViolation, TimedOut, Unavailable } from "../ConsensusGroups.ts"
import { hidePasswords } from "./core/hidePasswords.ts"
import type { GrpcAnswer } from "./etcd/core/etcdGrpc.ts"
import { expectName } from "./expectName.ts"
import { makeGrpcChannel } from "./grpcChannel.ts"
import { makeHttpChannel } from "./http/httpChannel.ts"
import { loadUndici, type Undici } from "./http/loadUndici.ts"
import type { EngineTls } from "./optionFields.ts"

/** A node's HTTP API. */
export interface HttpNode {
  readonly origin: string
  readonly tls: EngineTls | undefined
}

export interface HttpQuestion {
  readonly method: "GET" | "POST" | "PUT" | "DELETE"
  readonly path: string
  /** Without the question mark. */
  readonly query?: string
  readonly headers: Readonly<Record<string, string>>
  /** Text over HTTP/1.1; bytes are a gRPC message, over HTTP/2. */
  readonly body?: string | Uint8Array
  /** A POST that changes nothing. Like a GET, it is sent again when its kept connection was reset. Default false. */
  readonly isRead?: boolean
  /** Passwords in the body. An answer other than 200 has them hidden, and so are those of the header `authorization`. */
  readonly passwords?: ReadonlyArray<string>
  readonly timeout: Duration.Duration
}

/** Any answer, whatever its status. */
export interface HttpAnswer {
  readonly status: number
  readonly body: string
  /** The `Location` header of a redirect. */
  readonly location?: string | undefined
  /** The `Retry-After` header of a server that is overloaded. */
  readonly retryAfter?: string | undefined
  /** The `X-Etcd-Cluster-Id` header of etcd's peer port. */
  readonly clusterId?: string | undefined
  /** The `Date` header: the time by the server's own clock. */
  readonly date?: string | undefined
  /** What a gRPC server says; its `body` is empty. */
  readonly grpc?: GrpcAnswer
}

/** Callbacks that observe the HTTP requests of a driver. */
export interface EngineHooks {
  /** Called for each request before it is sent, with a path without its query. Must not throw. */
  readonly onRequest?: (method: string, path: string, origin: string) => void
  /**
   * For rqlite and etcd: further groups, which may come and go, each with the URL of its local node. Return the same
   * array until they change.
   */
  readonly localGroups?: (() => ReadonlyArray<{ readonly name: string; readonly url: string }>) | undefined
}

/** Dies with `OptionInvalid` if a hook is unknown. */
export const checkHooks = (of: string, hooks: EngineHooks): Effect.Effect<void> =>
  refuseUnknown(of, ["onRequest", "localGroups"], hooks)

/** Why a request got no response. */
export type Silence = TimedOut | Unavailable | ProtocolViolation

export interface EngineHttp {
  readonly ask: (node: HttpNode, question: HttpQuestion) => Effect.Effect<HttpAnswer, Silence>
  /**
   * Time and answer of one request over a connection that is already open; timed requests to one origin go one at a
   * time.
   */
  readonly time: (
    node: HttpNode,
    question: HttpQuestion
  ) => Effect.Effect<readonly [Duration.Duration, HttpAnswer], Silence>
}

/** Which engine, for metrics and errors, and how large an answer may be. */
export interface EngineHttpOptions extends EngineHooks {
  readonly engine: string
  readonly responseBytesMax: number
  /** Never use the proxy that the environment names. Default false. */
  readonly isDirect?: boolean
  /** The nodes never change, so no timer has to forget them. That timer would keep a script alive. Default false. */
  readonly hasFixedNodes?: boolean
  /** Maximum number of connections to each node. Further requests wait. Default 4. */
  readonly connections?: number
}

/** Requests that are sent while this is true have connections of their own, so they never wait behind the others. */
export const IsUrgent = Context.Reference("@coterie/election/engine/EngineHttp/IsUrgent", {
  defaultValue: () => false
})

/** Makes the client; its connections close with the scope, unused ones after a few minutes. */
export const makeEngineHttp = (options: EngineHttpOptions): Effect.Effect<EngineHttp, never, Scope.Scope> =>
  Effect.gen(function* () {
    const requests = Metric.counter(`${options.engine}_requests_total`, {
      description: `Requests sent to ${options.engine} nodes, by method and path`,
      incremental: true
    })
    // Here, so that loading counts against no request's deadline.
    const undici = yield* loadUndici
    const lines = yield* RcMap.make({
      lookup: (key: LineKey) => openLine(undici, key, options),
      idleTimeToLive: options.hasFixedNodes === true ? Duration.infinity : "5 minutes",
      capacity: linesMax
    })

    const withLine = <A>(
      { origin, tls }: HttpNode,
      purpose: LineKey["purpose"],
      use: (line: Line) => Effect.Effect<A, Silence>
    ) =>
      RcMap.get(lines, { origin, tls, purpose }).pipe(
        Effect.mapError(() => new Unavailable({ detail: `already connected to ${linesMax} ${options.engine} nodes` })),
        Effect.flatMap(use),
        Effect.scoped
      )

    const send = Effect.fnUntraced(function* (line: Line, { origin }: HttpNode, question: HttpQuestion) {
      const { headers, method, passwords = [], path } = question
      yield* Metric.update(Metric.withAttributes(requests, { method, path }), 1)
      options.onRequest?.(method, path, origin)
      const answer = yield* Effect.mapError(line.exchange(question), (failure) => errorOf(failure, origin))
      if (answer.status === 200) return answer
      return { ...answer, body: hidePasswords(answer.body, [...passwordsIn(headers), ...passwords]) }
    })

    const nextTurn = Semaphore.makeUnsafe(1).withPermit(Effect.yieldNow)
    const isPaced = () => (options.localGroups?.().length ?? 0) > unpacedGroupsMax

    return {
      ask: (node, question) =>
        IsUrgent.use((isUrgent) => {
          const asked = withLine(node, isUrgent ? "urgent" : "ask", (line) => send(line, node, question))
          return !isUrgent && isPaced() ? Effect.andThen(nextTurn, asked) : asked
        }).pipe(within(question.timeout)),
      time: (node, question) =>
        withLine(node, "time", (line) => line.mutex.withPermits(1)(timeOne(send(line, node, question)))).pipe(
          within(question.timeout)
        )
    }
  })

/** The token of the header `authorization`, and the password that a basic token holds. */
export const passwordsIn = ({ authorization = "" }: HttpQuestion["headers"]): ReadonlyArray<string> => {
  if (!authorization.startsWith("Basic ")) return [authorization]
  const token = authorization.slice("Basic ".length)
  return [
    token,
    Buffer.from(token, "base64")
      .toString()
      .replace(/^[^:]*:/, "")
  ]
}

/** The timeout of a request whose caller applies one. A nested timeout would only add two fibers and a timer. */
export const callersTimeout = Duration.infinity

/** Fails with `TimedOut` when the effect takes longer. */
export const within =
  (timeout: Duration.Duration) =>
  <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E | TimedOut> =>
    timeout === callersTimeout
      ? effect
      : Effect.timeoutOrElse(effect, {
          duration: timeout,
          orElse: () => Effect.fail(new TimedOut({ afterMillis: Duration.toMillis(timeout) }))
        })

/** Nodes with open connections at a time; idle ones leave after minutes, so only a flood of addresses reaches it. */
const linesMax = 4096

/**
 * With more local groups than this, a client starts one request in each turn of the event loop; urgent and timed
 * requests don't wait. On a busy machine, a turn that sends dozens takes seconds, and a lease expires while its
 * heartbeats wait.
 */
const unpacedGroupsMax = 8

interface LineKey {
  readonly origin: string
  readonly tls: EngineTls | undefined
  /** Timed requests have a connection of their own, so that they never queue behind others. */
  readonly purpose: "ask" | "urgent" | "time"
}

type LineAnswer = HttpAnswer & { readonly wasConnected: boolean }

interface Line {
  readonly exchange: (question: HttpQuestion) => Effect.Effect<LineAnswer, HttpFailure>
  readonly mutex: Semaphore.Semaphore
}

const openLine = Effect.fnUntraced(function* (
  undici: Undici,
  key: LineKey,
  { connections = 4, isDirect = false, responseBytesMax: answerBytesMax }: EngineHttpOptions
): Effect.fn.Return<Line, never, Scope.Scope> {
  const tls = key.tls && connectOptions(key.tls)
  const overHttp = yield* makeHttpChannel(undici, {
    origin: key.origin,
    tls,
    isDirect,
    connections: key.purpose === "time" ? 1 : connections,
    answerBytesMax
  })
  const overGrpc = yield* makeGrpcChannel(key.origin, tls)
  return {
    mutex: Semaphore.makeUnsafe(1),
    exchange: ({ body, headers, method, isRead = method === "GET", path, query }) => {
      const request = { path: query === undefined ? path : `${path}?${query}`, headers }
      return typeof body === "object"
        ? Effect.map(overGrpc({ ...request, body, answerBytesMax }), (reply) => ({ ...reply, body: "" }))
        : overHttp({ ...request, method, body, isRead })
    }
  }
})

const connectOptions = ({ ca, cert, key, rejectUnauthorized, servername }: EngineTls) => ({
  rejectUnauthorized,
  ...(ca === undefined ? {} : { ca }),
  ...(cert === undefined ? {} : { cert }),
  ...(key === undefined ? {} : { key: Redacted.value(key) }),
  ...expectName(servername)
})

/** Times the request; a first one that had to connect only warms the connection and is sent again. */
const timeOne = Effect.fnUntraced(function* (send: Effect.Effect<LineAnswer, Silence>) {
  const first = yield* Effect.timed(send)
  return first[1].wasConnected ? first : yield* Effect.timed(send)
})

const errorOf = ({ detail, kind }: HttpFailure, origin: string): Silence =>
  new (kind === "unreachable" ? Unavailable : ProtocolViolation)({ detail: `${origin}: ${detail}` })
