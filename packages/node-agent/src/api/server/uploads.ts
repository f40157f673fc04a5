/**
 * A request's body must arrive quickly, unless an authorized caller uploads a file. Node's own limit allows no such
 * exception.
 */
import { IncomingMessage, type Server } from "node:http"
import { finished } from "node:stream/promises"

import * as NodeHttpServerRequest from "@effect/platform-node/NodeHttpServerRequest"
import { Effect } from "effect"
import type { HttpServerRequest } from "effect/http"

const deadlines = new WeakMap<IncomingMessage, NodeJS.Timeout>()

/** Takes over the server's `requestTimeout`. */
export const limitBodies = <S extends Server>(server: S): S => {
  const millis = server.requestTimeout
  server.requestTimeout = 0
  return server.on("request", (request, response) => {
    // While no routes are served, Effect's own listener responds with 503, but only if it is the only one.
    if (server.listenerCount("request") <= 2)
      return void response.writeHead(503, { connection: "close", "retry-after": "1" }).end("service unavailable")
    const { headers, socket } = request
    if (headers["transfer-encoding"] === undefined && Number(headers["content-length"] ?? 0) === 0) return
    const cut = () => {
      if (request.complete) return
      if (!response.headersSent) socket.write("HTTP/1.1 408 Request Timeout\r\nConnection: close\r\n\r\n")
      socket.destroy()
    }
    // oxlint-disable-next-line no-restricted-globals -- This replaces a timer of Node's server, outside any fiber.
    deadlines.set(request, setTimeout(cut, millis).unref())
    request.once("end", () => clearTimeout(deadlines.get(request)))
  })
}

/** An upload may take any time, but not pause for longer than this. */
const pauseMillisMax = 60_000

/**
 * Runs `use` on the body. The rest of the body is then skipped, because a client that is still sending would miss the
 * response.
 */
export const withUpload = <A, E, R>(
  request: HttpServerRequest.HttpServerRequest,
  use: (bytes: AsyncIterable<Uint8Array>) => Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.suspend(() => {
    const body = NodeHttpServerRequest.toIncomingMessage(request)
    if (!(body instanceof IncomingMessage)) return Effect.die("an upload needs a connection of its own")
    clearTimeout(deadlines.get(body))
    body.setTimeout(pauseMillisMax, () => body.destroy())
    body.once("end", () => body.socket.setTimeout(0))
    const skipRest = Effect.promise(() => finished(body.resume()).catch(() => {}))
    return Effect.exit(use(body.iterator({ destroyOnReturn: false }))).pipe(Effect.tap(skipRest), Effect.flatten)
  })
