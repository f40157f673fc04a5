/**
 * Where the cluster's servers take clients, by name: the local server advertises addresses only, so each is asked who
 * it is.
 */
import { Unavailable } from "@coterie/election"
import { type Reason, within } from "@coterie/election/driver"
import { Duration, Effect } from "effect"

import { normalized } from "./core/addresses.ts"
import { greet } from "./greeting.ts"
import type { NatsOptions } from "./NatsOptions.ts"

/** Addresses by server name. */
export interface ServerDirectory {
  /** The server's address; asks all addresses that nobody is known at when the server is not known yet. */
  readonly find: (server: string) => Effect.Effect<string, Reason>
  /** The URL of every server that answers, by name; the one that it advertises, if that answers. */
  readonly all: Effect.Effect<ReadonlyMap<string, string>, Reason>
  /** Looks the server up again next time. */
  readonly forget: (server: string) => Effect.Effect<void>
}

/** Addresses asked at a time. */
const concurrency = 16

/** It makes no request until it is first used. */
export const makeServerDirectory = (
  options: NatsOptions,
  local: Effect.Effect<{ readonly server_name: string; readonly connect_urls?: ReadonlyArray<string> }, Reason>
): ServerDirectory => {
  const addresses = new Map<string, string>()
  // Servers that answer at all do so at once; waiting longer for a hung one would cost the probes of all others.
  const attemptTimeout = Duration.divideUnsafe(options.probeTimeout, 3)

  const meet = (address: string) =>
    greet(address).pipe(
      within(attemptTimeout),
      Effect.map(({ server_name }) => void addresses.set(server_name, address)),
      Effect.ignore
    )

  const discover = Effect.gen(function* () {
    const { connect_urls = [], server_name } = yield* local
    addresses.set(server_name, options.url)
    const taken = new Set([...addresses.values()].flatMap(normalized))
    const unknownServers = [...connect_urls, ...options.servers].filter((address) =>
      normalized(address).some((endpoint) => !taken.has(endpoint))
    )
    yield* Effect.forEach(unknownServers.slice(0, unknownServersMax), meet, { concurrency, discard: true })
    return unknownServers.length
  })

  const all = Effect.gen(function* () {
    const { connect_urls = [], server_name } = yield* local
    const urls = connect_urls
      .filter((address) => normalized(address).length > 0)
      .slice(0, unknownServersMax)
      .map((address) => `${new URL(options.url).protocol}//${address}`)
      .concat(options.servers)
    const met = yield* Effect.forEach(
      urls,
      (url) =>
        greet(url).pipe(
          within(attemptTimeout),
          Effect.match({ onSuccess: (info) => [[info.server_name, url] as const], onFailure: () => [] })
        ),
      { concurrency }
    )
    // Of a server's several addresses, the first wins.
    return new Map([[server_name, options.url], ...met.flat().toReversed()])
  })

  return {
    all,
    find: (server) =>
      Effect.gen(function* () {
        const known = addresses.get(server)
        if (known !== undefined) return known
        const asked = yield* discover
        return (
          addresses.get(server) ??
          (yield* new Unavailable({
            detail: `no server at ${asked} advertised addresses says that it is ${server}`
          }))
        )
      }),
    forget: (server) => Effect.sync(() => void addresses.delete(server))
  }
}

/** Addresses asked in one search. */
const unknownServersMax = 1000
