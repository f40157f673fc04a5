/** Tells the monitoring port and the WebSocket port of NATS from other HTTP servers. */
import { connect, isIP } from "node:net"
import { connect as connectSecurely, type ConnectionOptions } from "node:tls"

import { type Duration, Effect, Redacted } from "effect"

import { readTls } from "../../runtime/engines/credentials.ts"
import type { NatsConfig } from "./config.ts"
import { explainHttpPort } from "./core/recognize.ts"

const responseLengthMax = 65_536

/** The monitoring port answers this request with its settings, and the WebSocket port with its greeting. */
const requestTo = (address: string): string =>
  [
    "GET /varz HTTP/1.1",
    `Host: ${address}`,
    "Connection: Upgrade, close",
    "Upgrade: websocket",
    "Sec-WebSocket-Version: 13",
    "Sec-WebSocket-Key: Y290ZXJpZSBjaGVjayAgIA==",
    "\r\n"
  ].join("\r\n")

/** Undefined for any other server. */
export const explainOtherPort = (
  { tls, url }: NatsConfig,
  timeout: Duration.Duration
): Effect.Effect<string | undefined> =>
  Effect.gen(function* () {
    const { key, ...rest } = yield* readTls(tls ?? { verify: true }, "backend")
    return yield* ask(new URL(url), { ...rest, ...(key && { key: Redacted.value(key) }) })
  }).pipe(
    Effect.timeout(timeout),
    Effect.orElseSucceed(() => undefined)
  )

const ask = (url: URL, tls: ConnectionOptions) =>
  Effect.callback<string | undefined>((resume) => {
    const place = { host: url.hostname.replace(/^\[|\]$/g, ""), port: Number(url.port) }
    const socket =
      url.protocol === "tls:"
        ? connectSecurely({ ...place, ...(isIP(place.host) === 0 && { servername: place.host }), ...tls })
        : connect(place)
    let response = ""
    socket.setEncoding("utf8").write(requestTo(url.host))
    socket.on("data", (chunk: string) => {
      response += chunk
      if (response.length > responseLengthMax || explainHttpPort(url, response) !== undefined)
        socket.destroy()
    })
    socket.on("error", () => undefined)
    socket.on("close", () => resume(Effect.succeed(explainHttpPort(url, response))))
    return Effect.sync(() => void socket.destroy())
  })
