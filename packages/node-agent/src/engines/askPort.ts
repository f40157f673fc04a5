/** One request in plain bytes to a port whose server is not known yet. */
import { connect, isIP } from "node:net"
import { connect as connectSecurely, type ConnectionOptions } from "node:tls"

import { lookup } from "@coterie/membership/internal/sharedLookup"
import { type Duration, Effect, Redacted } from "effect"

import { readTls } from "./credentials.ts"
import type { Access } from "./EngineAddress.ts"

const responseLengthMax = 65_536

interface PortRequest {
  readonly request: string
  /** For a server that does not hang up. */
  readonly isEnough?: (response: string) => boolean
  readonly timeout: Duration.Duration
}

/** The beginning of the response; empty if there is none in time. */
export const askPort = (url: URL, tls: Access["tls"], request: PortRequest): Effect.Effect<string> =>
  readTls(tls ?? { verify: true }, "backend").pipe(
    Effect.flatMap(({ key, ...rest }) => ask(url, { ...rest, ...(key && { key: Redacted.value(key) }) }, request)),
    Effect.timeout(request.timeout),
    Effect.orElseSucceed(() => "")
  )

const ask = (url: URL, tls: ConnectionOptions, { isEnough, request }: PortRequest) =>
  Effect.callback<string>((resume) => {
    const isSecure = url.protocol === "tls:" || url.protocol === "https:"
    const host = url.hostname.replace(/^\[|\]$/g, "")
    // A URL leaves out the default port of HTTP.
    const port = Number(url.port) || (isSecure ? 443 : 80)
    const socket = isSecure
      ? connectSecurely({ host, port, lookup, ...(isIP(host) === 0 && { servername: host }), ...tls })
      : connect({ host, port, lookup })
    let response = ""
    socket.setEncoding("utf8").write(request)
    socket.on("data", (chunk: string) => {
      response += chunk
      if (response.length > responseLengthMax || isEnough?.(response) === true) socket.destroy()
    })
    socket.on("error", () => undefined)
    socket.on("close", () => resume(Effect.succeed(response)))
    return Effect.sync(() => void socket.destroy())
  })
