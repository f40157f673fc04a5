/** HTTP/1.1 requests to one server through undici, over connections that stay open. No redirect is followed. */
import { answerTooLarge, type HttpFailure, httpFailure, type PooledAnswer } from "@coterie/membership/internal/httpPool"
import { Effect, type Scope } from "effect"
import type { Dispatcher, Pool } from "undici"

import type { Undici } from "./loadUndici.ts"
import { type HttpServer, makeRoute } from "./route.ts"

/** Which server, and how to talk to it. */
interface HttpChannelOptions extends HttpServer {
  /** Maximum number of connections. Further requests wait. */
  readonly connections: number
  readonly answerBytesMax: number
}

interface HttpRequest {
  readonly method: "GET" | "POST" | "PUT" | "DELETE"
  /** With the query. */
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | undefined
  /** The request changes nothing, so it may be sent twice. */
  readonly isRead: boolean
}

/** Sends one request. It sets no deadline: the caller interrupts, which closes the connection. */
export type HttpChannel = (request: HttpRequest) => Effect.Effect<
  PooledAnswer & {
    readonly retryAfter: string | undefined
    readonly clusterId?: string
    readonly date?: string
  },
  HttpFailure
>

/** Makes a channel. It connects at the first request, and closes with the scope. */
export const makeHttpChannel = Effect.fnUntraced(function* (
  undici: Undici,
  options: HttpChannelOptions
): Effect.fn.Return<HttpChannel, never, Scope.Scope> {
  const { answerBytesMax, connections, origin } = options
  const count = { opened: 0, closed: 0 }
  const route = yield* makeRoute(undici, options, (target, given) =>
    new undici.Pool(target, { ...given, ...poolOptions, connections, maxResponseSize: answerBytesMax })
      .on("connect", () => (count.opened += 1))
      .on("disconnect", () => (count.closed += 1))
  )

  const send = async (dispatcher: Dispatcher, { isRead, ...request }: HttpRequest, signal: AbortSignal) => {
    // Each attempt that fails uses up one of the kept connections.
    for (let attempt = 0; ; attempt++) {
      const { closed, opened } = count
      const hadConnection = opened > closed
      try {
        const answer = await exchange(dispatcher, { ...request, body: request.body ?? null, origin, signal })
        return { ...answer, wasConnected: hadConnection && count.opened === opened }
      } catch (cause) {
        if (!(isRead && hadConnection && isReset(cause) && attempt < connections)) throw cause
      }
    }
  }
  const failureOf = (cause: unknown): HttpFailure => {
    const { HeadersOverflowError, HTTPParserError, ResponseExceededMaxSizeError } = undici.errors
    if (cause instanceof ResponseExceededMaxSizeError) return answerTooLarge(answerBytesMax)
    const isUnreadable = cause instanceof HTTPParserError || cause instanceof HeadersOverflowError
    return { ...httpFailure(cause), kind: isUnreadable ? "unreadable" : "unreachable" }
  }
  return (request) =>
    route((dispatcher) => Effect.tryPromise({ try: (signal) => send(dispatcher, request, signal), catch: failureOf }))
})

const poolOptions = {
  allowH2: false,
  // Or less, if the server announces a shorter time.
  keepAliveTimeout: 120_000,
  // The caller has the deadline.
  headersTimeout: 0,
  bodyTimeout: 0
} satisfies Pool.Options

const exchange = async (dispatcher: Dispatcher, request: Dispatcher.RequestOptions) => {
  const { body, headers, statusCode: status } = await dispatcher.request(request)
  const [location, retryAfter] = [headers["location"], headers["retry-after"]].map((value) =>
    typeof value === "string" ? value : undefined
  )
  const { date, "x-etcd-cluster-id": clusterId } = headers
  return {
    status,
    body: await body.text(),
    location,
    retryAfter,
    ...(typeof clusterId === "string" && { clusterId }),
    ...(typeof date === "string" && { date })
  }
}

/** A server that restarted, or a firewall that forgot the connection, says so only when the next request comes. */
const isReset = (cause: unknown): boolean =>
  cause instanceof Error && "code" in cause && ["ECONNRESET", "EPIPE", "UND_ERR_SOCKET"].includes(String(cause.code))
