/** Turns an HTTP connection to the heartbeat port into a plain one, for `StreamPort`. */
import { type IncomingMessage, request as requestHttp } from "node:http"
import { request as requestHttps } from "node:https"
import type { Socket } from "node:net"
import type { Duplex } from "node:stream"

import { Effect } from "effect"

import { httpFailure } from "../platform/httpPool.ts"
import { lookup } from "../platform/sharedLookup.ts"
import type { HttpClientOptions } from "./httpClient.ts"

const protocol = "coterie-stream"

/** Asks the listener at an address for the upgrade. */
export const requestUpgrade =
  ({ headers, path, tls }: HttpClientOptions & { readonly path: string }) =>
  (address: string): Effect.Effect<Socket, string> =>
    Effect.callback((resume) => {
      const url = URL.parse(`${address.replace(/\/$/, "")}${path}`)
      if (url === null) return resume(Effect.fail(`${address} is not a URL`))
      const options = { agent: false, headers: { ...headers, connection: "upgrade", upgrade: protocol } }
      const request =
        url.protocol === "https:"
          ? requestHttps(url, { lookup, ...tls, ...options })
          : requestHttp(url, { lookup, ...options })
      request.on("upgrade", (_, socket) => resume(Effect.succeed(socket.setNoDelay())))
      request.on("error", (error) => resume(Effect.fail(httpFailure(error).detail)))
      request.on("response", ({ statusCode }) => {
        resume(Effect.fail(`${address} answers an upgrade with HTTP ${statusCode}; a proxy must pass upgrades on`))
        request.destroy()
      })
      request.end()
      return Effect.sync(() => request.destroy())
    })

/** Answers a request for an upgrade. Returns false, and closes the connection, when it asks for another protocol. */
export const acceptUpgrade = ({ headers }: IncomingMessage, socket: Duplex): boolean => {
  if (headers.upgrade !== protocol) {
    socket.destroy()
    return false
  }
  socket.write(`HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\n\r\n`)
  return true
}
