/**
 * HTTP/1.1 requests over connections that stay open, with answers of a bounded size. No redirect is followed.
 *
 * Heartbeats stay on Node's own client. They are repeated anyway and must never take a proxy, and undici would cost
 * every member about 20 MB.
 */
import { Agent, type ClientRequest, request as requestHttp } from "node:http"
import { Agent as SecureAgent } from "node:https"
import type { ConnectionOptions } from "node:tls"

import { Effect, type Scope } from "effect"

import { lookup } from "./sharedLookup.ts"

/** Options of a pool. */
export interface HttpPoolOptions {
  /** Maximum number of connections to one origin. Further requests wait. */
  readonly connections: number
  /** For `https` origins. */
  readonly tls?: ConnectionOptions | undefined
}

/** What to send, and where. */
export interface PooledRequest {
  /** Only scheme, host and port count. */
  readonly origin: URL
  readonly method: "GET" | "POST"
  /** With the query. */
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | undefined
  readonly answerBytesMax: number
}

/** An answer of any status. */
export interface PooledAnswer {
  readonly status: number
  readonly body: string
  /** The `Location` header of a redirect. */
  readonly location: string | undefined
  /** The connection was open before this request. */
  readonly wasConnected: boolean
}

/** Why a request has no answer. `unreadable`: the server does not speak HTTP. */
export interface HttpFailure {
  readonly kind: "unreachable" | "unreadable" | "too_large"
  readonly detail: string
}

/** Sends one request. It sets no deadline: the caller interrupts, which closes the connection. */
export type HttpPool = (request: PooledRequest) => Effect.Effect<PooledAnswer, HttpFailure>

/** An unused connection is closed after this time, or earlier if the server announces a shorter one. */
const idleMillis = 120_000

/** Makes a pool. Its connections close with the scope. */
export const makeHttpPool = Effect.fnUntraced(function* ({
  connections,
  tls
}: HttpPoolOptions): Effect.fn.Return<HttpPool, never, Scope.Scope> {
  const limits = { keepAlive: true, maxSockets: connections, timeout: idleMillis }
  const plain = new Agent({ lookup, ...limits })
  const secure = new SecureAgent({ lookup, ...tls, ...limits })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      plain.destroy()
      secure.destroy()
    })
  )
  return (request) =>
    Effect.callback((resume) => {
      // A moment later the connection is back in the pool, ready for the caller's next request.
      const finish: typeof resume = (result) => queueMicrotask(() => resume(result))
      try {
        const sent = send(request, request.origin.protocol === "https:" ? secure : plain, finish)
        return Effect.sync(() => sent.destroy())
      } catch (cause) {
        // Node throws for a path or a header that it cannot send.
        return finish(Effect.fail(httpFailure(cause)))
      }
    })
})

const send = (
  { answerBytesMax, body, headers, method, origin, path }: PooledRequest,
  agent: Agent,
  finish: (result: Effect.Effect<PooledAnswer, HttpFailure>) => void
): ClientRequest => {
  const { hostname, port, protocol } = origin
  const host = hostname.startsWith("[") ? hostname.slice(1, -1) : hostname
  const request = requestHttp({ agent, protocol, host, port, method, path, headers })
  const fail = (cause: Error) => finish(Effect.fail(httpFailure(cause)))
  let wasConnected = false
  request.on("socket", ({ bytesRead }) => (wasConnected = bytesRead > 0))
  request.on("error", fail)
  request.on("response", (response) => {
    const chunks: Array<Buffer> = []
    let bytes = 0
    response.on("error", fail)
    response.on("data", (chunk: Buffer) => {
      chunks.push(chunk)
      bytes += chunk.length
      if (bytes <= answerBytesMax) return
      finish(Effect.fail(answerTooLarge(answerBytesMax)))
      request.destroy()
    })
    response.on("end", () => {
      const { statusCode: status = 0 } = response
      const { location } = response.headers
      finish(Effect.succeed({ status, body: Buffer.concat(chunks).toString(), location, wasConnected }))
    })
  })
  return request.end(body)
}

/** The failure of an answer above its limit. */
export const answerTooLarge = (bytesMax: number): HttpFailure => ({
  kind: "too_large",
  detail: `the response exceeds the limit of ${bytesMax} bytes`
})

/** The failure that an error of Node's HTTP clients stands for. */
export const httpFailure = (cause: unknown): HttpFailure => {
  if (!(cause instanceof Error)) return { kind: "unreachable", detail: String(cause) }
  const code = "code" in cause ? String(cause.code) : ""
  // An error of several connection attempts has a code and no message.
  const detail = cause.message.includes(code) ? cause.message : `${cause.message} (${code})`.trim()
  return { kind: code.startsWith("HPE_") ? "unreadable" : "unreachable", detail }
}
