/** How to find the nodes that no list shows. */
import { atPeerHost } from "../../raft/core/addresses.ts"
import { originsAtPeerHosts } from "../../raft/core/whomToAsk.ts"
import type { RqliteState } from "../RqliteSurvey.ts"
import { foreignLeaderOf, type RqliteView } from "./RqliteFacts.ts"

/** What a node without members is waiting for. */
export const whyNotJoined = ({ counters, health }: RqliteState): string =>
  health?.discoveryError === undefined
    ? `check that its flags lead to a cluster with a leader, or to enough new nodes (${counters?.flags === undefined ? "-join, -bootstrap-expect or -disco-mode" : counters.joinFlags}); then its Raft address, TLS and -join-as`
    : `its discovery fails (${health.discoveryError.slice(0, 200)}); check DNS and -disco-config`

/**
 * rqlite lists a node's URL only while it reaches that node. But nodes on hosts of their own mostly share one HTTP
 * port.
 */
export const guessOrigins = (view: RqliteView): ReadonlyMap<string, string> => {
  const { local, members, running, strays } = view
  const sample = running.flatMap(({ last }) => last.members).find(({ origin }) => origin !== undefined)?.origin ?? local
  const at = (peer: string) => atPeerHost(sample, peer)
  if (members.length === 0) {
    // The cluster that a new node joins may list it already, and fail to reach it.
    return new Map(strays.slice(0, 1).flatMap(({ last }) => seedOrigins(last, members, at)))
  }
  const peers = [
    ...members.map(({ peerAddress }) => peerAddress),
    ...running.flatMap(({ last }) => foreignLeaderOf(last) ?? [])
  ]
  const unlisted = [...Map.groupBy(peers, at)].flatMap(([origin, [peer = "", ...neighbours]]) => {
    const isKnown = members.some((member) => member.peerAddress === peer && member.origin !== undefined)
    return origin === undefined || isKnown || neighbours.length > 0 ? [] : [[origin, peer] as const]
  })
  const outside = running.flatMap(({ last }) => seedOrigins(last, members, at))
  return new Map([...outside, ...unlisted, ...originsAtPeerHosts(view)])
}

/**
 * The hosts in a node's `-join`, if it names more than there are members. A node there counts only if it lists this
 * one.
 */
const seedOrigins = (
  { counters, peerAddress = "" }: RqliteState,
  members: RqliteView["members"],
  at: (peer: string) => string | undefined
) => {
  const seeds = /-join.(\S+)/.exec(counters?.joinFlags ?? "")?.[1]?.split(",") ?? []
  return (seeds.length > members.length ? seeds : [])
    .filter((seed) => members.every((member) => member.peerAddress !== seed))
    .flatMap((seed) => at(seed) ?? [])
    .map((origin) => [origin, peerAddress] as const)
}
