/**
 * The rules that relate keys of different sections. Each problem names the key to change.
 *
 * The rules run once every section is valid by itself.
 */
import { formatHostPort, isLoopback, isWildcard } from "@coterie/membership/internal/hostPort"
import { Duration, type Schema } from "effect"

import { formatDuration, issueAt } from "../configValues.ts"
import { ownAddress } from "../ownAddress.ts"
import type { RuntimeConfig } from "../runtimeConfig.ts"
import { swimProblems } from "./swimProblems.ts"

type Rule = (config: RuntimeConfig) => ReadonlyArray<Schema.FilterIssue>

/** With heartbeats, a node has one address; with SWIM, `node.advertise` comes first. */
const ownEntry: Rule = ({ membership, node: { advertise, id } }) =>
  membership.peers.flatMap((peer, index) =>
    membership.mode !== "swim" && peer.id === id && advertise !== undefined && peer.address !== advertise
      ? [issueAt(["membership", "peers", index, "address"], `differs from node.advertise (${advertise})`)]
      : []
  )

/** Each address belongs to one node, and each node has one id. */
const uniqueAddresses: Rule = (config) => {
  const { membership, node } = config
  const own = ownEndpoint(config)
  const idAt = new Map<string, string>()
  return membership.peers.flatMap(({ address, id }, index) => {
    if (address === undefined) return []
    const endpoint = endpointOf(address)
    const other = idAt.get(endpoint)
    idAt.set(endpoint, id)
    if (other !== undefined && other !== id)
      return [
        {
          path: ["membership", "peers", index, "address"],
          issue: `is also the address of "${other}"; each node needs its own address`
        }
      ]
    return endpoint === own && id !== node.id && membership.peers.every((peer) => peer.id !== node.id)
      ? [
          {
            path: ["node", "id"],
            issue: `"${node.id}" is listed as "${id}" in membership.peers, with this node's address; use one id, in the same letter case`
          }
        ]
      : []
  })
}

const ownEndpoint = ({ node, peer: { listen } }: RuntimeConfig): string | undefined => {
  if (node.advertise !== undefined) return endpointOf(node.advertise)
  return listen.port === 0 || isWildcard(listen.host) ? undefined : endpointOf(formatHostPort(listen))
}

/** Normalizes an address, which may have a scheme, a trailing slash, or capitals in the host name. */
const endpointOf = (address: string): string => {
  const url = URL.parse(address.includes("://") ? address : `http://${address}`)
  return url === null ? address : `${url.host}${url.pathname.replace(/\/$/, "")}`
}

const election: Rule = ({ election, membership, node }) => {
  if (election.strategy === "none") return []
  // Static peers exchange no messages, so every node would elect itself, or wait for votes forever.
  if (membership.mode === "static" && membership.peers.some(({ id }) => id !== node.id))
    return [
      issueAt(
        ["election", "strategy"],
        'must be "none" while membership.mode is "static": an election needs heartbeats'
      )
    ]
  const least = Duration.times(membership.interval, 2)
  return election.strategy === "voters" && Duration.isLessThan(election.lease, least)
    ? [
        issueAt(
          ["election", "lease"],
          `must be at least twice membership.interval (${formatDuration(membership.interval)}), or one late heartbeat ends a leadership`
        )
      ]
    : []
}

const voters: Rule = ({ election: { strategy, voters = [] }, membership, node }) => {
  if (voters.length === 0) return []
  if (strategy === "none" || strategy === "store")
    return [issueAt(["election", "voters"], `is not used by strategy "${strategy}"; remove one of the two settings`)]
  const isKnown = (id: string) => id === node.id || membership.peers.some((peer) => peer.id === id)
  return voters.flatMap((id, index) => {
    const at = ["election", "voters", index]
    if (voters.indexOf(id) < index) return [issueAt(at, `"${id}" is listed twice`)]
    // SWIM finds the others by itself.
    return membership.mode === "swim" || isKnown(id)
      ? []
      : [issueAt(at, `"${id}" is not among membership.peers; list it there too`)]
  })
}

const sharedAddresses: Rule = ({ api, peer }) => {
  const opened = Object.entries({
    "api.ops": api.ops,
    "peer.listen": peer.listen,
    "api.probes": api.probes
  }).flatMap(([key, at]) => (at === undefined || at.port === 0 ? [] : [{ key, address: formatHostPort(at) }]))
  return opened.flatMap(({ address, key }) => {
    const first = opened.find((other) => other.address === address)?.key
    return first === key ? [] : [issueAt(key.split("."), `is the same address as ${first} (${address})`)]
  })
}

const listeners: Rule = (config) => [
  ...sharedAddresses(config),
  ...(config.membership.mode === "swim" ? [] : reachable(config)),
  ...(config.node.advertise !== undefined && isWildcard(advertisedHost(config.node.advertise))
    ? [issueAt(["node", "advertise"], "must name an address that peers can dial, not a wildcard")]
    : [])
]

/** Peers must be able to send heartbeats to this node. */
const reachable: Rule = ({ membership, node, peer }) => [
  ...(node.advertise === undefined || /^https?:/.test(node.advertise)
    ? []
    : [
        issueAt(
          ["node", "advertise"],
          `is not a URL; mode "${membership.mode}" needs a URL such as http://${node.advertise}`
        )
      ]),
  ...(isWildcard(peer.listen.host) && ownAddress({ membership, node }) === undefined && membership.peers.length > 0
    ? [issueAt(["node", "advertise"], `is required: peers cannot dial peer.listen (${formatHostPort(peer.listen)})`)]
    : []),
  ...(membership.mode === "heartbeat" &&
  isLoopback(peer.listen.host) &&
  ownAddress({ membership, node }) === undefined &&
  membership.peers.some(({ address = "", id }) => id !== node.id && !isLoopback(advertisedHost(address)))
    ? [
        issueAt(
          ["peer", "listen"],
          `${formatHostPort(peer.listen)} cannot be reached by the peers on other machines; use an address of this machine, or set node.advertise`
        )
      ]
    : [])
]

/** A peer can vote, and can tell the others what operators have decided. SWIM needs keys on loopback too. */
const trust: Rule = ({ membership: { keys, keys_file, mode, plaintext }, peer }) =>
  mode !== "heartbeat" || isLoopback(peer.listen.host) || (keys ?? keys_file) !== undefined || plaintext === true
    ? []
    : [
        issueAt(
          ["membership", "keys_file"],
          `is required, because other machines can reach ${formatHostPort(peer.listen)}: name a file with the output of \`coterie keyring generate\`, the same on every node; or set membership.plaintext: true to trust anyone who can reach the port`
        )
      ]

const advertisedHost = (address: string): string =>
  URL.parse(address.includes("://") ? address : `tcp://${address}`)?.hostname.replace(/^\[|\]$/g, "") ?? ""

const engines: Rule = ({ backend, backends }) =>
  backend.kind !== "none" && backends.length > 0
    ? [issueAt(["backends"], "cannot be combined with backend; move that engine into this list")]
    : []

const rules: ReadonlyArray<Rule> = [
  ownEntry,
  uniqueAddresses,
  swimProblems,
  election,
  voters,
  listeners,
  trust,
  engines
]

/** Problems between keys that are each valid on their own. Empty if there are none. */
export const crossFieldProblems: Rule = (config) => rules.flatMap((rule) => rule(config))
