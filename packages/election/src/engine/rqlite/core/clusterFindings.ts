/** Nodes that do not find each other: they have moved, are cut off, or have formed no cluster together. */
import { quorumSize } from "../../../core/quorumSize.ts"
import type { Finding } from "../../../EngineReading.ts"
import { atPeerHost, isLocalOnly, originsAtPeerHosts } from "../../raft/core/addressFindings.ts"
import type { ClusterView } from "../../raft/core/clusterView.ts"
import { linkFault, listed, namesOf } from "../../raft/core/raftReading.ts"
import type { RqliteState } from "../RqliteSurvey.ts"

type View = ClusterView<RqliteState>

const peersFile = "a raft/peers.json that lists every node that still exists, at its present address"

/** How to go on if a majority of the voters is gone for good. */
export const recovery = `stop all nodes, back up their data folders, and start them with ${peersFile}`

/** The findings about the cluster as a whole. */
export const clusterFindings = (view: View): ReadonlyArray<Finding> =>
  [moved, dialsItself, isolated, listsDiffer, alone, reaped].flatMap((rule) => rule(view) ?? [])

/** The list of members keeps a node's old address until a leader changes it. Where one node has moved, the silent ones may have too. */
const moved = ({ leader, members }: View): Finding | undefined => {
  const known = members.filter(({ movedTo }) => movedTo !== undefined)
  if (known.length === 0) return undefined
  const others = members.filter(
    ({ movedTo, state }) => leader === undefined && movedTo === undefined && state === "down"
  )
  const moves = known.map(
    ({ movedTo, name, peerAddress }) =>
      `${name} runs with the Raft address ${movedTo}, but the cluster knows it at ${peerAddress}`
  )
  const rest =
    others.length === 0
      ? ""
      : `; nothing answers for ${listed(namesOf(others))} at the known addresses either`
  // A join at another member's address removes the node, and then fails.
  const isTaken = known.some(({ movedTo }) => members.some(({ peerAddress }) => peerAddress === movedTo))
  return {
    code: "rqlite.addressChanged",
    level: "problem",
    members: namesOf([...known, ...others]),
    cause: "staleAddress",
    summary: moves.join("; ") + rest,
    remedy:
      leader === undefined || isTaken
        ? `keep the data folders; give the nodes their former addresses, or stop all and start them with ${peersFile}`
        : "restart it with its data and -join, so that the leader learns the new address"
  }
}

/** A node lists its own URL for a member whose Raft address leads it to itself. */
const dialsItself = ({ members, running }: View): Finding | undefined => {
  const [found] = members.flatMap((member) => {
    const misled = running.filter(({ id, last }) => {
      const [own, other] = [id, member.id].map(
        (one) => last.members.find((entry) => entry.id === one)?.origin
      )
      return id !== member.id && own !== undefined && own === other
    })
    return member.isVoter &&
      isLocalOnly(member.peerAddress) &&
      !members.every(({ peerAddress }) => isLocalOnly(peerAddress)) &&
      misled.length > 0
      ? [{ ...member, misled }]
      : []
  })
  return (
    found && {
      code: "rqlite.wrongAddress",
      level: "outage",
      members: [found.name],
      cause: found.silence?.cause,
      summary: `the cluster knows ${found.name} at the Raft address ${found.peerAddress}, which leads ${listed(namesOf(found.misled))} to their own port, so what they forward fails, and they cannot lead`,
      remedy: `give ${found.name} a -raft-adv-addr that the others reach; then ${recovery}`
    }
  )
}

/** Only the nodes that answer have tried the others, which are enough for a quorum of their own. Ports that all refuse mean stopped nodes. */
const isolated = ({ leader, members, running }: View): Finding | undefined => {
  const unseen = members.filter(
    ({ isReachedByPeers, silence }) => silence?.isOfPeerPort === true && isReachedByPeers === false
  )
  const votes = (some: typeof members) => some.filter(({ isVoter }) => isVoter).length
  const link = unseen.find(({ silence }) => leader !== undefined || silence?.cause !== "refused")?.silence
  if (link === undefined || running.length === 0 || votes(unseen) < quorumSize(Math.max(1, votes(members))))
    return undefined
  const others = listed(unseen.map(({ name, peerAddress }) => `${name} at ${peerAddress}`))
  const { remedy, why } = linkFault(link, unseen[0]?.peerAddress ?? "")
  const isAlike = unseen.every(({ silence }) => silence?.cause === link.cause)
  const cut = `${listed(namesOf(running))} cannot connect to ${others}${isAlike ? why : ""}`
  return {
    code: "rqlite.isolated",
    level: leader === undefined ? "outage" : "problem",
    members: namesOf(unseen),
    cause: link.cause,
    impairs: "view",
    summary: `${cut}, so writes fail there; the others may still work`,
    remedy:
      leader === undefined
        ? `if they answer at their own URLs, ${remedy}; if not, bring them back with their data; only if they are gone for good, ${recovery}`
        : `${leader.name} still leads, so ${remedy}`
  }
}

/** A node gives no vote to one that it does not list. With a leader, the lists soon agree. */
const listsDiffer = ({ leader, running }: View): Finding | undefined => {
  const [found] = running.flatMap(({ last: { members }, name }) => {
    const missing = running.filter(({ id }) => members.length > 0 && members.every((one) => one.id !== id))
    return leader === undefined && missing.length > 0 ? [{ name, missing: namesOf(missing) }] : []
  })
  return (
    found && {
      code: "rqlite.notMember",
      level: "problem",
      members: [found.name, ...found.missing],
      summary: `${found.name} does not list ${listed(found.missing)} as a member, so they elect no leader together`,
      remedy: `run check at ${found.name}, and restore the quorum of its members; then let the others join that cluster; if that is impossible, ${recovery}`
    }
  )
}

/** The list in a node's data folder overrules its flags. Another cluster's leader may still count it as a member. */
const alone = ({ members, running: [only] }: View): Finding | undefined => {
  if (only === undefined || members.length > 1) return undefined
  const { last, name } = only
  const caller = foreignLeaderOf(last)
  const expects = Number(/-bootstrap-expect.(\d+)/.exec(last.counters?.joinFlags ?? "")?.[1] ?? 0)
  if (caller === undefined && expects < 2) return undefined
  const sign =
    caller === undefined
      ? `it was started with -bootstrap-expect ${expects}`
      : `the leader at ${caller} counts it as a member`
  return {
    code: "rqlite.alone",
    level: "problem",
    members: [name],
    impairs: caller === undefined ? undefined : "view",
    summary: `${name} has the data folder of a cluster with no other member, though ${sign}`,
    remedy: `check the other nodes at their own URLs; keep the cluster that has the data you need, and let the rest join it with new data folders${caller === undefined ? `; if ${name} should run alone, drop that flag` : ""}`
  }
}

/** No list shows a node that was removed. An even number of voters suggests that nothing has taken its place. */
const reaped = ({ members, running }: View): Finding | undefined => {
  const voters = namesOf(members.filter(({ isVoter }) => isVoter))
  const why = running.some(({ last }) => last.counters?.reaped === "anyNode")
    ? "was unreachable for longer than -raft-reap-node-timeout"
    : running.some(({ last }) => last.counters?.hasLetLeave === true)
      ? "stopped with -raft-cluster-remove-shutdown"
      : undefined
  return voters.length % 2 === 0 && why !== undefined
    ? {
        code: "rqlite.reaped",
        level: "problem",
        members: [],
        summary: `rqlite has removed a node that ${why}; the voters left are ${listed(voters)}`,
        remedy: "keep clients away from that node, and restart it with -join, or add another"
      }
    : undefined
}

/** The Raft address of a leader that the node follows, and does not list. */
const foreignLeaderOf = ({ health, leader, members }: RqliteState): string | undefined =>
  leader === undefined || members.some(({ id }) => id === leader) ? undefined : health?.leaderAddress

/** What a node without members is waiting for. */
export const whyNotJoined = ({ counters, health }: RqliteState): string =>
  health?.discoveryError === undefined
    ? `check that its flags lead to a cluster with a leader, or to enough new nodes (${counters?.joinFlags ?? "-join"}); then its Raft address, TLS and -join-as`
    : `its discovery fails (${health.discoveryError.slice(0, 200)}); check DNS and -disco-config`

/** rqlite lists a node's URL only while it reaches that node. But nodes on hosts of their own mostly share one HTTP port. */
export const guessOrigins = (view: View): ReadonlyMap<string, string> => {
  const { local, members, running, strays } = view
  const sample =
    running.flatMap(({ last }) => last.members).find(({ origin }) => origin !== undefined)?.origin ?? local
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

/** The hosts in a node's `-join`, if it names more than there are members. A node there counts only if it lists this one. */
const seedOrigins = (
  { counters, peerAddress = "" }: RqliteState,
  members: View["members"],
  at: (peer: string) => string | undefined
) => {
  const seeds = /-join.(\S+)/.exec(counters?.joinFlags ?? "")?.[1]?.split(",") ?? []
  return (seeds.length > members.length ? seeds : [])
    .filter((seed) => members.every((member) => member.peerAddress !== seed))
    .flatMap((seed) => at(seed) ?? [])
    .map((origin) => [origin, peerAddress] as const)
}
