/** The way to a server: through the proxy that the environment names, but never for a server on this machine or in a private network. */
import process from "node:process"
import type { ConnectionOptions } from "node:tls"

import type { HttpFailure, PooledAnswer } from "@coterie/membership/httpPool"
import { Effect, Exit } from "effect"
import type { Dispatcher, Pool } from "undici"

import { isPrivateHost } from "./isPrivateHost.ts"
import type { Undici } from "./loadUndici.ts"

/** A server, and TLS towards it. */
export interface HttpServer {
  readonly origin: string
  readonly tls:
    | Pick<ConnectionOptions, "ca" | "cert" | "key" | "rejectUnauthorized" | "servername">
    | undefined
  /** Never use a proxy. */
  readonly isDirect: boolean
}

const proxyVariables = ["http_proxy", "HTTP_PROXY", "https_proxy", "HTTPS_PROXY"]

/** Never the variable's value, which may hold a password. */
const wrongProxy: HttpFailure = {
  kind: "unreachable",
  detail: "HTTP_PROXY and HTTPS_PROXY must be URLs such as http://proxy.example:3128"
}

/** Gives each request its dispatcher: the direct one, or the one that follows the environment. `factory` makes the pools of both. */
export const makeRoute = Effect.fnUntraced(function* (
  undici: Undici,
  { isDirect, origin, tls }: HttpServer,
  factory: (origin: string | URL, options: object) => Pool
) {
  const connect = { ...tls, allowH2: false }
  const direct = factory(origin, { connect })
  let proxied: Dispatcher | undefined
  yield* Effect.addFinalizer(() => Effect.promise(() => Promise.all([direct.destroy(), proxied?.destroy()])))

  let way: "direct" | "proxied" | "unknown" =
    !isDirect && proxyVariables.some((name) => (process.env[name] ?? "") !== "") ? "unknown" : "direct"
  return Effect.fnUntraced(function* <Answer extends PooledAnswer>(
    send: (dispatcher: Dispatcher) => Effect.Effect<Answer, HttpFailure>
  ) {
    if (way === "unknown") way = (yield* isPrivateHost(new URL(origin).hostname)) ? "direct" : "proxied"
    if (way === "direct") return yield* send(direct)
    return yield* Effect.try({
      try: () => (proxied ??= new undici.EnvHttpProxyAgent({ connect, factory })),
      catch: () => wrongProxy
    }).pipe(
      Effect.flatMap(send),
      // The name may be a private one that did not resolve yet.
      Effect.onExit((exit) =>
        Effect.sync(() => {
          if (way === "proxied" && !(Exit.isSuccess(exit) && exit.value.status < 400)) way = "unknown"
        })
      )
    )
  })
})
