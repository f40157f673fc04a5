/**
 * The way to a server: through the proxy that the environment names, but never for a server on this machine or in a
 * private network.
 */
import { BlockList, isIP } from "node:net"
import process from "node:process"
import type { ConnectionOptions } from "node:tls"

import type { HttpFailure, PooledAnswer } from "@coterie/membership/internal/httpPool"
import { addressesOf, lookup } from "@coterie/membership/internal/sharedLookup"
import { Duration, Effect, Exit, RcRef } from "effect"
import type { Dispatcher, Pool } from "undici"

import type { Undici } from "./loadUndici.ts"

/** A server, and TLS towards it. */
export interface HttpServer {
  readonly origin: string
  readonly tls:
    | Pick<ConnectionOptions, "ca" | "cert" | "checkServerIdentity" | "key" | "rejectUnauthorized" | "servername">
    | undefined
  /** Never use a proxy. */
  readonly isDirect: boolean
}

type PoolFactory = (origin: string | URL, options: object) => Pool

const proxyVariables = ["http_proxy", "HTTP_PROXY", "https_proxy", "HTTPS_PROXY"]

/** Never the variable's value, which may hold a password. */
const wrongProxy: HttpFailure = {
  kind: "unreachable",
  detail: "HTTP_PROXY and HTTPS_PROXY must be URLs such as http://proxy.example:3128"
}

/**
 * Gives each request its dispatcher: the direct one, or the one that follows the environment. `factory` makes the pools
 * of both.
 */
export const makeRoute = Effect.fnUntraced(function* (
  undici: Undici,
  { isDirect, origin, tls }: HttpServer,
  factory: PoolFactory
) {
  const connect = { ...tls, allowH2: false, lookup }
  const direct = factory(origin, { connect })
  yield* Effect.addFinalizer(() => Effect.promise(() => direct.destroy()))
  const proxied = yield* RcRef.make({
    acquire: openProxied(undici, connect, factory),
    idleTimeToLive: Duration.infinity
  })

  const { hostname } = new URL(origin)
  let way: "direct" | "proxied" | "unknown" = !isDirect && mayUseProxy(hostname) ? "unknown" : "direct"
  return Effect.fnUntraced(function* <Answer extends PooledAnswer>(
    send: (dispatcher: Dispatcher) => Effect.Effect<Answer, HttpFailure>
  ) {
    if (way === "unknown") way = (yield* isPrivateHost(hostname)) ? "direct" : "proxied"
    if (way === "direct") return yield* send(direct)
    return yield* RcRef.get(proxied).pipe(
      Effect.flatMap(send),
      // undici cannot abort a request for a tunnel. So later calls get a new dispatcher, and this one ends with its last call.
      Effect.onInterrupt(() => RcRef.invalidate(proxied)),
      Effect.scoped,
      // The name may be a private one that did not resolve yet.
      Effect.onExit((exit) =>
        Effect.sync(() => {
          if (way === "proxied" && !(Exit.isSuccess(exit) && exit.value.status < 400)) way = "unknown"
        })
      )
    )
  })
})

/** As in Go, an empty variable counts as unset. */
const noProxy = (): string => [process.env["no_proxy"], process.env["NO_PROXY"]].find((list = "") => list !== "") ?? ""

/**
 * undici reads the names and addresses in `NO_PROXY`, but not its ranges. As in Go, a range applies only to a host that
 * is written as an address.
 */
const mayUseProxy = (hostname: string): boolean =>
  proxyVariables.some((name) => (process.env[name] ?? "") !== "") && !isInRanges(hostname, noProxy().split(/[,\s]/))

/**
 * The dispatcher that follows the environment. The signal also ends a TLS handshake inside a tunnel, which the
 * dispatcher does not track.
 */
const openProxied = Effect.fnUntraced(function* (undici: Undici, connect: object, factory: PoolFactory) {
  const signal = yield* Effect.abortSignal
  return yield* Effect.acquireRelease(
    Effect.try({
      try: () => new undici.EnvHttpProxyAgent({ connect: { ...connect, signal }, factory, noProxy: noProxy() }),
      catch: () => wrongProxy
    }),
    (dispatcher) => Effect.promise(() => dispatcher.destroy())
  )
})

/** Loopback, unspecified, private, shared (as mesh VPNs use it) and link-local. */
const subnets = [
  ["127.0.0.0/8", "0.0.0.0/8", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "169.254.0.0/16"],
  ["::/127", "fc00::/7", "fe80::/10"]
].flat()

/** Names that count as private even while they do not resolve, as the name of a stopped container does not. */
const privateName = /^[^.]+\.?$|\.(localhost|local|internal|svc|home\.arpa)\.?$/

/**
 * Whether a host is on this machine or in a private network, where a proxy for the internet does not lead. Takes the
 * `hostname` of a URL. A name that does not resolve within 1 s is not private: behind a proxy, often only the proxy
 * resolves names.
 */
export const isPrivateHost = (hostname: string): Effect.Effect<boolean> => {
  const host = hostname.replace(/^\[(.*)\]$/, "$1")
  if (isIP(host) !== 0) return Effect.sync(() => isInRanges(host, subnets))
  if (privateName.test(host)) return Effect.succeed(true)
  return Effect.tryPromise(() => addressesOf(host)).pipe(
    Effect.timeout("1 second"),
    Effect.map((found) => found.some(({ address }) => isInRanges(address, subnets))),
    Effect.orElseSucceed(() => false)
  )
}

const familyOf = (address: string) => (isIP(address) === 6 ? "ipv6" : "ipv4")

/** Whether a host is an IP address in one of the ranges, such as `10.0.0.0/8`. Entries that are no range are skipped. */
const isInRanges = (hostname: string, ranges: ReadonlyArray<string>): boolean => {
  const list = new BlockList()
  for (const range of ranges) {
    const [, start = "", bits] = /^(.+)\/(\d{1,3})$/.exec(range) ?? []
    if (isIP(start) !== 0 && Number(bits) <= (isIP(start) === 6 ? 128 : 32))
      list.addSubnet(start, Number(bits), familyOf(start))
  }
  const address = hostname.replace(/^\[(.*)\]$/, "$1")
  return isIP(address) !== 0 && list.check(address, familyOf(address))
}
