/** Seeds as operators write them: addresses, host names, or service records. */
import { resolveSrv } from "node:dns/promises"

import { Deferred, Effect, Random } from "effect"

import { formatHostPort, type HostPort, parseHostPort } from "../platform/hostPort.ts"
import { addressesOf } from "../platform/sharedLookup.ts"
import { SeedUnresolved } from "../swim/SwimTransport.ts"
import { parseIpAddress } from "./ipAddress.ts"

/** A target of a service record: a host and a port, and how soon to choose it (RFC 2782). */
export interface ServiceTarget extends HostPort {
  /** Targets of a lower priority come first. */
  readonly priority: number
  /** How often to choose it among those of its priority, in proportion. */
  readonly weight: number
}

/** The name service that seeds are looked up in. */
export interface NameService {
  /** All addresses of a host; rejects when there is none. */
  readonly hosts: (name: string) => Promise<ReadonlyArray<string>>
  /** The targets of a service record. */
  readonly services: (name: string) => Promise<ReadonlyArray<ServiceTarget>>
}

/** What the system and its DNS servers say now. */
const systemNames: NameService = {
  // Without hints, `localhost` keeps 127.0.0.1 on a machine whose network has only IPv6, and ::1 in the opposite case.
  hosts: async (name) => (await addressesOf(name, 0)).map(({ address }) => address),
  services: async (name) =>
    (await resolveSrv(name)).map(({ name: host, port, priority, weight }) => ({
      host,
      port,
      priority,
      weight
    }))
}

const srvPrefix = "srv:"

/** How a seed is written, for messages. */
export const seedForms = "10.0.0.7:7946, node.example:7946 or srv:_coterie._udp.example"

const dnsName = /^[\p{L}\p{N}_.-]+$/u

/** Whether the text has one of the forms of a seed. */
export const isSeed = (text: string): boolean =>
  parseIpAddress(text) !== undefined ||
  dnsName.test(text.startsWith(srvPrefix) ? text.slice(srvPrefix.length) : (parseHostPort(text)?.host ?? ""))

/** Most targets of a service record that are looked up at a time. */
const targetsMax = 8

/** How long the other targets of a service record may take once one has an address. */
const othersWait = "1 second"

/** The addresses behind `10.0.0.7:7946`, `host.example:7946` or `srv:_coterie._udp.example`, as they are now. */
export const resolveSeed = (
  seed: string,
  names: NameService = systemNames
): Effect.Effect<ReadonlyArray<string>, SeedUnresolved> => {
  if (parseIpAddress(seed) !== undefined) return Effect.succeed([seed])
  const place = parseHostPort(seed)
  const found = seed.startsWith(srvPrefix)
    ? serviceAddresses(seed.slice(srvPrefix.length), names)
    : place === undefined
      ? Effect.fail("it must be address:port, name:port, or srv: and the name of a service record")
      : hostAddresses(place, names)
  return Effect.mapError(found, (detail) => new SeedUnresolved({ seed, detail }))
}

const hostAddresses = Effect.fnUntraced(function* ({ host, port }: HostPort, names: NameService) {
  const found = yield* ask(() => names.hosts(host))
  if (found.length === 0) return yield* Effect.fail(`${host} has no address`)
  return found.map((address) => formatHostPort({ host: address, port }))
})

/** The addresses of all targets that have some; fails only when no target has. */
const serviceAddresses = Effect.fnUntraced(function* (service: string, names: NameService) {
  const targets = yield* inTryOrder(yield* ask(() => names.services(service)))
  if (targets.length === 0) return yield* Effect.fail("it has no address: the record names no target")
  const one = yield* Deferred.make<void>()
  const late = Effect.andThen(Deferred.await(one), Effect.sleep(othersWait))
  const [found, problems] = yield* Effect.partition(
    targets.slice(0, targetsMax),
    (target) =>
      hostAddresses(target, names).pipe(
        Effect.tap(() => Deferred.succeed(one, undefined)),
        Effect.raceFirst(Effect.andThen(late, Effect.fail(`${target.host} is not resolved in time`)))
      ),
    { concurrency: "unbounded" }
  )
  if (found.length === 0) return yield* Effect.fail(problems.join("; "))
  if (problems.length > 0) {
    yield* Effect.logDebug("targets of a service record are left out").pipe(Effect.annotateLogs({ service, problems }))
  }
  return oneOfEach(found)
})

/**
 * Targets in the order to try them: by priority, and at random by weight within one, so that no few that are down are
 * always the first.
 */
const inTryOrder = (targets: ReadonlyArray<ServiceTarget>): Effect.Effect<ReadonlyArray<ServiceTarget>> =>
  Effect.forEach(targets, (target) =>
    // The smallest of exponential draws is each one's with a chance in proportion to its weight.
    Effect.map(Random.next, (random) => ({ target, draw: -Math.log(1 - random) / (target.weight + 0.01) }))
  ).pipe(
    Effect.map((drawn) =>
      drawn
        .toSorted((one, other) => one.target.priority - other.target.priority || one.draw - other.draw)
        .map(({ target }) => target)
    )
  )

/** The first of each list, then the second of each: only a few are tried, and one host may have many. */
const oneOfEach = (lists: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<string> =>
  Array.from({ length: Math.max(...lists.map(({ length }) => length)) }, (_, index) =>
    lists.flatMap((list) => list.slice(index, index + 1))
  ).flat()

const ask = <A>(asked: () => Promise<A>): Effect.Effect<A, string> => Effect.tryPromise({ try: asked, catch: String })
