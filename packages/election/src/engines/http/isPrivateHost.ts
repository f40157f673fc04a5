/** Whether a host is on this machine or in a private network, where a proxy for the internet does not lead. */
import { isIP } from "node:net"

import { addressesOf } from "@coterie/membership/internal/sharedLookup"
import { Effect } from "effect"

import { isInRanges } from "./isInRanges.ts"

/** Loopback, unspecified, private, shared (as mesh VPNs use it) and link-local. */
const subnets = [
  ["127.0.0.0/8", "0.0.0.0/8", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "169.254.0.0/16"],
  ["::/127", "fc00::/7", "fe80::/10"]
].flat()

/** Names that count as private even while they do not resolve, as the name of a stopped container does not. */
const privateName = /^[^.]+\.?$|\.(localhost|local|internal|svc|home\.arpa)\.?$/

/**
 * Takes the `hostname` of a URL. A name that does not resolve within 1 s is not private: behind a proxy, often only the
 * proxy resolves names.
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
