/** Where a new agent listens for the other machines. */
import { isIP } from "node:net"

import { Effect } from "effect"

import { hasOnlyIpv6 } from "../../system/hasOnlyIpv6.ts"
import type { AgentPlace } from "./core/agentPlaces.ts"
import { bare, isLocal } from "./findMembers.ts"

export interface ListeningPlace extends AgentPlace {
  readonly listen: string
}

/**
 * A name may resolve to loopback on its own machine, so the agent listens on every address. `[::]` includes IPv4, so
 * only a name that is known to need it gets that.
 */
export const listenHost = Effect.fnUntraced(function* (host: string) {
  if (isIP(bare(host)) !== 0) return host
  if (isLocal(host)) return "127.0.0.1"
  const needsIpv6 = yield* Effect.orElseSucceed(Effect.timeout(hasOnlyIpv6(host), "3 seconds"), () => false)
  return needsIpv6 ? "[::]" : "0.0.0.0"
})

export const withListeners = (places: ReadonlyArray<AgentPlace>): Effect.Effect<ReadonlyArray<ListeningPlace>> =>
  Effect.forEach(places, (place) => Effect.map(listenHost(place.host), (listen) => ({ ...place, listen })), {
    concurrency: "unbounded"
  })
