/** The sending side of the HTTP transport. */
import type { AgentOptions, RequestOptions } from "node:https"
import type { TcpNetConnectOpts } from "node:net"
import type { ConnectionOptions } from "node:tls"

import { Effect, type Scope } from "effect"

import { type HeartbeatReply, messageBytesMax } from "../heartbeat/HeartbeatMessage.ts"
import { type HeartbeatTransport, TransportError } from "../heartbeat/HeartbeatTransport.ts"
import { decodeReply, encodeRequest } from "../heartbeat/messageCodec.ts"
import { makeHttpPool } from "../platform/httpPool.ts"
import type { HttpAnswer } from "./HttpAnswer.ts"
import type { HttpSeal } from "./httpSeal.ts"
import type { SealedQuestion } from "./sealedQuestions.ts"

/**
 * Options of `HttpTransport.layer` in `@coterie/membership/transport/http`. `layerListening` takes `listen` instead of
 * `path`.
 */
export interface HttpClientOptions {
  /** The path of heartbeats below each address, the same on all members. Default `/coterie/heartbeat`. */
  readonly path?: string | undefined
  /** Extra headers of every request, such as an authorization. */
  readonly headers?: Readonly<Record<string, string>> | undefined
  /** TLS options for `https` addresses: `ca`, `cert`, `key`, `servername` and so on. */
  readonly tls?:
    | (ConnectionOptions &
        Partial<TcpNetConnectOpts> &
        Pick<AgentOptions, "maxCachedSessions"> &
        Pick<RequestOptions, "socketPath">)
    | undefined
  /** The cluster's keys, from `makeHttpSeal`. With them, the node accepts only encrypted messages. */
  readonly seal?: HttpSeal | undefined
}

export const defaultPath = "/coterie/heartbeat"

/** Connections per peer: one for beats, one for a call that takes long. */
const connectionsPerPeer = 2

/** Further connections per peer, for requests that are marked as slow. */
const slowConnectionsPerPeer = 32

/** Sends requests over HTTP; connections close with the scope. */
export const makeHttpSend = Effect.fnUntraced(function* (
  options: HttpClientOptions
): Effect.fn.Return<HeartbeatTransport["Service"]["send"], never, Scope.Scope> {
  const quick = yield* makeHttpPool({ connections: connectionsPerPeer, tls: options.tls })
  const slow = yield* makeHttpPool({ connections: slowConnectionsPerPeer, tls: options.tls })
  const headers = { ...options.headers, "content-type": "application/json" }
  const path = options.path ?? defaultPath

  return Effect.fnUntraced(function* (address, request, limits) {
    const fail = (kind: TransportError["kind"], detail: string) => new TransportError({ address, kind, detail })
    const url = URL.parse(address)
    if (url === null || !/^https?:$/.test(url.protocol)) {
      return yield* fail("bad_address", "an address is a URL such as http://10.0.0.5:7070")
    }
    const body = yield* Effect.mapError(encodeRequest(request), (error) => fail("bad_message", error.message))
    if (Buffer.byteLength(body) > messageBytesMax) {
      return yield* fail("too_large", `a request has at most ${messageBytesMax} bytes`)
    }
    const exchange = limits?.isSlow === true ? slow : quick
    const post: SealedQuestion<TransportError>["post"] = (body, answerBytesMax) =>
      exchange({
        origin: url,
        method: "POST",
        path: `${url.pathname.replace(/\/$/, "")}${path}`,
        headers,
        body,
        answerBytesMax
      }).pipe(Effect.mapError(({ detail, kind }) => fail(kind, detail)))
    const answerBytesMax = limits?.replyBytesMax ?? messageBytesMax
    const { seal } = options
    const answer =
      seal === undefined
        ? yield* post(body, answerBytesMax)
        : yield* seal
            .ask({ address, text: body, answerBytesMax, post })
            .pipe(Effect.mapError((error) => (typeof error === "string" ? fail("unreadable", error) : error)))
    if (Buffer.byteLength(answer.body) > answerBytesMax) return yield* fail("too_large", "the reply exceeds the limit")
    return yield* readReply(answer, fail)
  })
})

const readReply = (
  { body, status }: HttpAnswer,
  fail: (kind: "unreadable", detail: string) => TransportError
): Effect.Effect<HeartbeatReply, TransportError> =>
  Effect.mapError(decodeReply(body), (detail) => fail("unreadable", `HTTP ${status}: ${detail}`))
