/**
 * Heartbeats over HTTP: one POST per exchange, JSON both ways, at most 64 KiB.
 *
 * Either mount `HttpInbox` in a server you have (`layer`) or open a listener for heartbeats alone (`layerListening`).
 */
import { Context, Effect, Layer, Schema } from "effect"

import { messageBytesMax } from "../heartbeat/HeartbeatMessage.ts"
import { HeartbeatTransport } from "../heartbeat/HeartbeatTransport.ts"
import { checkOptions, checkPort, refuseUnknown } from "../platform/options.ts"
import { defaultPath, type HttpClientOptions, makeHttpSend } from "./httpClient.ts"
import { handleThrough, HttpInbox } from "./HttpInbox.ts"
import { HttpListener, type HttpListenerOptions, listen, type ListenFailed } from "./HttpListener.ts"
import { requestUpgrade } from "./httpUpgrade.ts"
import { makeInbox } from "./inbox.ts"
import { sealedBytesMax } from "./sealedText.ts"
import { makeTlsStreams } from "./tlsStreams.ts"

export { messageBytesMax } from "../heartbeat/HeartbeatMessage.ts"
export type { HttpClientOptions } from "./httpClient.ts"
export { HttpInbox } from "./HttpInbox.ts"
export type { HttpAnswer } from "./HttpAnswer.ts"
export { type HttpSeal, type HttpSealOptions, makeHttpSeal } from "./httpSeal.ts"
export { splitHeartbeatTransport } from "./split.ts"
export { sealedBytesMax } from "./sealedText.ts"
export { HttpListener, type HttpListenerOptions, ListenFailed } from "./HttpListener.ts"

/** Options of the transport with its own listener; `tls` of each side is given apart. */
export interface HttpListeningOptions extends Omit<HttpClientOptions, "path"> {
  readonly listen: HttpListenerOptions
}

const clientOptions = ["headers", "tls", "seal"]

const build = Effect.fnUntraced(function* (options: HttpClientOptions) {
  const inbox = makeInbox()
  const transport = HeartbeatTransport.of({ send: yield* makeHttpSend(options), serve: inbox.serve })
  const handle = handleThrough(inbox, options.seal)
  const context = Context.make(HeartbeatTransport, transport).pipe(Context.add(HttpInbox, { handle }))
  return { inbox, handle, transport, context }
})

/** Carries heartbeats over HTTP. */
export const HttpTransport = {
  /** Sends over HTTP. Your own server passes incoming heartbeats to `HttpInbox.handle`. */
  layer: (options: HttpClientOptions = {}): Layer.Layer<HeartbeatTransport | HttpInbox> =>
    refuseUnknown("HttpTransport", ["path", ...clientOptions], options).pipe(
      Effect.andThen(build(options)),
      Effect.map(({ context }) => context),
      Layer.effectContext
    ),

  /** Sends over HTTP and listens on a port of its own. Fails with `ListenFailed` when the port cannot be opened. */
  layerListening: (
    options: HttpListeningOptions
  ): Layer.Layer<HeartbeatTransport | HttpInbox | HttpListener, ListenFailed> =>
    Layer.effectContext(
      Effect.gen(function* () {
        yield* checkOptions("HttpTransport", Schema.Struct({ listen: Schema.ObjectKeyword }), options, clientOptions)
        yield* refuseUnknown("HttpTransport.listen", ["host", "port", "path", "tls"], options.listen)
        yield* checkPort("HttpTransport.listen", options.listen.port)
        const path = options.listen.path ?? defaultPath
        const { inbox, handle, transport, context } = yield* build({ ...options, path })
        const streams = yield* makeTlsStreams(requestUpgrade({ ...options, path }))
        const listener = yield* listen(inbox, handle, {
          ...options.listen,
          path,
          takeStream: streams.take,
          bodyBytesMax: options.seal === undefined ? messageBytesMax : sealedBytesMax(messageBytesMax)
        })
        return context.pipe(
          Context.add(HttpListener, listener),
          Context.add(HeartbeatTransport, { ...transport, streams: streams.port })
        )
      })
    )
} as const
