/** Resolves the names of an engine's hosts, so that a name and its address count as one host. */
import { networkInterfaces } from "node:os"

import type { EngineReading } from "@coterie/election"
import { addressesOf } from "@coterie/membership/internal/sharedLookup"
import { Duration, Effect } from "effect"

import { advertisedHost, isAddress, plainHost, withHostAddresses } from "./core/hosts.ts"
import type { EngineSession } from "./EngineSession.ts"

type Inspect = NonNullable<EngineSession["inspect"]>

/** The names get this long even after an inspection that has used all its time. */
const lookupTimeMin = Duration.millis(500)

const plainAddressesOf = (name: string): Promise<ReadonlyArray<string>> =>
  addressesOf(name).then(
    (found) => found.map(({ address }) => plainHost(address)),
    () => []
  )

/** The addresses of each host that is a name; none for a name that does not resolve in time. */
export const resolveNames = Effect.fnUntraced(function* (hosts: ReadonlyArray<string>, timeout: Duration.Input) {
  const names = new Set(hosts.filter((host) => !isAddress(host)))
  const resolved = new Map<string, ReadonlyArray<string>>(Array.from(names, (name) => [name, []]))
  const resolve = (name: string) =>
    Effect.map(
      Effect.promise(() => plainAddressesOf(name)),
      (addresses) => resolved.set(name, addresses)
    )
  if (names.size > 0) yield* Effect.timeoutOption(Effect.forEach(names, resolve, { concurrency: 4 }), timeout)
  return resolved
})

/**
 * Returns a function that adds the addresses of the members' hosts to a reading. A name that stops resolving, as while
 * its host is down, keeps its last addresses. Only a new name may take `timeout`, so that a slow DNS server does not
 * hold up every reading.
 */
export const makeHostResolver = () => {
  let known: ReadonlyMap<string, ReadonlyArray<string>> = new Map()
  return Effect.fnUntraced(function* (reading: EngineReading, timeout: Duration.Duration) {
    const hosts = reading.members.flatMap((member) => advertisedHost(member) ?? [])
    const isNew = hosts.some((host) => !isAddress(host) && !known.has(host))
    const found = yield* resolveNames(hosts, isNew ? Duration.max(timeout, lookupTimeMin) : lookupTimeMin)
    known = new Map(Array.from(found, ([name, now]) => [name, now.length > 0 ? now : (known.get(name) ?? [])]))
    const members = withHostAddresses(reading.members, known, known.size === 0 ? [] : ownAddresses())
    return { ...reading, members }
  })
}

/** The same `inspect`, with the addresses of the members' hosts. */
export const resolvingHosts = (inspect: Inspect): Inspect => {
  const resolve = makeHostResolver()
  return (options) =>
    Effect.flatMap(Effect.timed(inspect(options)), ([took, reading]) =>
      resolve(reading, Duration.subtract(options.timeout, took))
    )
}

/** Sandboxes may forbid listing the interfaces, as systemd does without AF_NETLINK. */
const ownAddresses = (): ReadonlyArray<string> => {
  try {
    return Object.values(networkInterfaces())
      .flatMap((addresses) => addresses ?? [])
      .flatMap(({ address, internal }) => (internal ? [] : [plainHost(address)]))
  } catch {
    return []
  }
}
