/** Checks the settings of SWIM: keys, seeds and voters. */
import { isIP } from "node:net"

import { seedsMax, votersMax } from "@coterie/membership/internal/core/clusterLimits"
import { formatHostPort, isLoopback, isWildcard, parseHostPort } from "@coterie/membership/internal/hostPort"
import type { Schema } from "effect"

import { isIpAddress, ownAddress } from "../ownAddress.ts"
import type { RuntimeConfig } from "../runtimeConfig.ts"
import { seedsOf } from "../sections/swimSeeds.ts"
import { electsByStore, votersOf } from "../voters.ts"

type Problems = ReadonlyArray<Schema.FilterIssue>

/** What is wrong with the rest of the configuration where membership is by SWIM. */
export const swimProblems = (config: RuntimeConfig): Problems =>
  config.membership.mode === "swim" ? [...seeds(config), ...voters(config), ...addresses(config)] : []

const at = (key: string, issue: string) => ({ path: ["membership", key], issue })

const seeds = (config: RuntimeConfig): Problems => {
  const count = seedsOf(config).length
  if (count > seedsMax)
    return [at("seeds", `has more than ${seedsMax} entries, including the addresses of the peers; a few are enough`)]
  return count === 0 && votersOf(config).some((id) => id !== config.node.id)
    ? [at("seeds", "is required with SWIM, unless a peer has an address: nodes cannot be found by their ids alone")]
    : []
}

const voters = (config: RuntimeConfig): Problems => {
  const { election, membership } = config
  if (election.voters !== undefined) return []
  if (membership.peers.length > votersMax)
    return [
      at("peers", `lists the voters of the election with SWIM, at most ${votersMax}: name them in election.voters`)
    ]
  return membership.peers.length === 0 && election.strategy !== "none" && !electsByStore(config)
    ? [
        {
          path: ["election", "voters"],
          issue:
            "is required with SWIM: the ids of the nodes that vote, the same list on every node; or set election.strategy to store or none"
        }
      ]
    : []
}

const addresses = (config: RuntimeConfig): Problems => {
  const { node, peer } = config
  const own = ownAddress(config)
  const listen = formatHostPort(peer.listen)
  return [
    ...(node.advertise !== undefined && !isIpAddress(node.advertise)
      ? [
          {
            path: ["node", "advertise"],
            issue: "needs an IP address and a port with SWIM, such as 10.0.0.5:7481"
          }
        ]
      : []),
    ...(isIP(peer.listen.host) === 0
      ? [{ path: ["peer", "listen"], issue: `needs an IP address with SWIM, not the name in ${listen}` }]
      : []),
    ...(isWildcard(peer.listen.host) && own === undefined
      ? [{ path: ["node", "advertise"], issue: `is required: peers cannot reach peer.listen (${listen})` }]
      : []),
    ...(isLoopback(peer.listen.host) && own === undefined && seedsOf(config).some(isElsewhere)
      ? [
          {
            path: ["peer", "listen"],
            issue: `${listen} cannot be reached by the peers on other machines; use an address of this machine, or set node.advertise`
          }
        ]
      : [])
  ]
}

const isElsewhere = (seed: string): boolean => seed.startsWith("srv:") || !isLoopback(parseHostPort(seed)?.host ?? "")
