/** Chooses the address on which the groups' ports listen. */
import { isIP } from "node:net"

import { Effect, Fiber, Schedule } from "effect"

import { hasOnlyIpv6 } from "../../../system/hasOnlyIpv6.ts"
import type { HostKeys } from "../config.ts"
import { listenAddress } from "../replicaHome.ts"

/**
 * Returns a function of a replica's advertised host. For the engines, 0.0.0.0 includes IPv6, but not for Node. So a
 * name without an IPv4 address gets `::`. The first answer for a name stands, because a change would end the
 * connections. Until that answer arrives, the address is a guess.
 */
export const portAddresses = Effect.fnUntraced(function* (keys: HostKeys) {
  const scope = yield* Effect.scope
  const needsIpv6 = new Map<string, boolean | undefined>()
  return Effect.fnUntraced(function* (host: string) {
    if (keys.listen === undefined && host !== "localhost" && isIP(host) === 0 && !needsIpv6.has(host)) {
      needsIpv6.set(host, undefined)
      const lookup = Effect.retry(hasOnlyIpv6(host), Schedule.spaced("10 seconds"))
      const fiber = yield* Effect.forkIn(
        Effect.map(lookup, (found) => needsIpv6.set(host, found)),
        scope
      )
      yield* Effect.timeoutOption(Fiber.await(fiber), "1 second")
    }
    const answer = needsIpv6.get(host)
    return {
      host: answer === true ? "::" : listenAddress(keys, host),
      isHostGuessed: answer === undefined && needsIpv6.has(host)
    }
  })
})
