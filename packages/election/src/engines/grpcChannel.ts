/**
 * Unary gRPC calls to one server, over a connection of HTTP/2 that stays open.
 *
 * This is Node's own client: undici 8 drops a body that it has not read when the trailers arrive.
 */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2"
import type { ConnectionOptions } from "node:tls"

import { answerTooLarge, type HttpFailure, httpFailure } from "@coterie/membership/internal/httpPool"
import { lookup } from "@coterie/membership/internal/sharedLookup"
import { Effect, type Scope } from "effect"

import type { GrpcAnswer } from "./etcd/core/etcdGrpc.ts"

/** One call. */
interface GrpcRequest {
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array
  readonly answerBytesMax: number
}

interface GrpcReply {
  readonly status: number
  /** Missing when the server speaks HTTP/2 but not gRPC. */
  readonly grpc?: GrpcAnswer
  /** The connection was open before this call. */
  readonly wasConnected: boolean
}

/** Makes one call. It sets no deadline: the caller interrupts. */
export type GrpcChannel = (request: GrpcRequest) => Effect.Effect<GrpcReply, HttpFailure>

interface Connection {
  readonly session: ClientHttp2Session
  /** Also ends a connection that is not established yet, which the session would wait for. */
  readonly destroy: () => void
  /** Calls that wait for their answers. */
  calls: number
}

/** Makes a channel. It connects at the first call, and again after a call without an answer. It closes with the scope. */
export const makeGrpcChannel = Effect.fnUntraced(function* (
  origin: string,
  tls: ConnectionOptions | undefined
): Effect.fn.Return<GrpcChannel, never, Scope.Scope> {
  let current: Connection | undefined
  yield* Effect.addFinalizer(() => Effect.sync(() => current?.destroy()))

  const acquire = (): Connection => {
    if (current === undefined || current.session.closed || current.session.destroyed) current = open(origin, tls)
    current.calls += 1
    return current
  }
  const release = (connection: Connection, isAnswered: boolean): void => {
    // The connection may be dead, which TCP takes minutes to notice.
    if (!isAnswered && current === connection) current = undefined
    connection.calls -= 1
    if (connection.calls === 0 && current !== connection) connection.destroy()
  }

  return (request) =>
    Effect.acquireUseRelease(
      Effect.try({ try: acquire, catch: httpFailure }),
      ({ session }) => call(session, request),
      (connection, { _tag }) => Effect.sync(() => release(connection, _tag === "Success"))
    )
})

const open = (origin: string, tls: ConnectionOptions | undefined): Connection => {
  const socket = new AbortController()
  const options = { ...tls, lookup, signal: socket.signal }
  // Each call gets the session's error on its own stream.
  const session = connect(origin, options).on("error", () => undefined)
  const destroy = () => {
    session.destroy()
    socket.abort()
  }
  return { session, destroy, calls: 0 }
}

/** Node reports a failed connection as a canceled stream, with the real error as its cause. */
const reasonOf = (error: unknown): unknown =>
  error instanceof Error && "code" in error && error.code === "ERR_HTTP2_STREAM_CANCEL" ? (error.cause ?? error) : error

const call = (session: ClientHttp2Session, { answerBytesMax, body, headers, path }: GrpcRequest) =>
  Effect.tryPromise({
    try: async (signal): Promise<GrpcReply | undefined> => {
      const wasConnected = !session.connecting
      const stream = session.request({ ...headers, ":method": "POST", ":path": path }, { signal })
      // A failure without a body has its status among the headers, every other answer among the trailers.
      const fields: IncomingHttpHeaders = {}
      const note = (more: IncomingHttpHeaders) => Object.assign(fields, more)
      stream.on("response", note).on("trailers", note).end(body)
      const chunks: Array<Buffer> = []
      let bytes = 0
      for await (const chunk of stream as AsyncIterable<Buffer>) {
        bytes += chunk.length
        if (bytes > answerBytesMax) return undefined
        chunks.push(chunk)
      }
      const { ":status": status, "grpc-message": message = "", "grpc-status": code } = fields
      if (status === undefined) throw new Error("the connection closed before a response arrived")
      const grpc = { code: Number(code), message: String(message), frame: Buffer.concat(chunks) }
      return { status: Number(status), wasConnected, ...(code === undefined ? {} : { grpc }) }
    },
    catch: (error) => httpFailure(reasonOf(error))
  }).pipe(
    Effect.filterOrFail(
      (reply) => reply !== undefined,
      () => answerTooLarge(answerBytesMax)
    )
  )
