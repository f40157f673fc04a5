/** Nodes that do not find each other: they have moved, are cut off, or have formed no cluster together. */
import { quorumSize } from "../../../../core/quorumSize.ts"
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, rule } from "../../../diagnosis/core/rule.ts"
import { isLocalOnly } from "../../../raft/core/addresses.ts"
import type { WrongAddress } from "../../../raft/core/rules/addresses.ts"
import { bySigns } from "../../../raft/core/rules/cases.ts"
import type { ClusterView } from "../../../raft/core/view/ClusterView.ts"
import { linkFault, namesOf } from "../../../raft/core/wording.ts"
import type { NodeState } from "../../../raft/RaftSurvey.ts"
import type { RqliteState } from "../../RqliteSurvey.ts"
import { failsToForward } from "../forwarding.ts"
import { foreignLeaderOf, isCutFromLeader, momentMillis, type RqliteView } from "../RqliteFacts.ts"
import { reapTimeoutOf } from "../settings.ts"

const peersFile = "a raft/peers.json that lists every node that still exists, at its present address"

/** How to go on if a majority of the voters is gone for good. */
export const recovery = `stop all nodes, back up their data directories, and start them with ${peersFile}`

interface Move extends Detection {
  readonly moves: ReadonlyArray<{
    readonly name: string
    readonly from: string
    readonly to: string | undefined
  }>
  readonly remedy: string
}

/**
 * The list of members keeps a node's old address until a leader changes it. Where one node has moved, the unreachable
 * ones may have too.
 */
const moved = ({ leader, members }: RqliteView): ReadonlyArray<Move> => {
  const known = members.filter(({ movedTo }) => movedTo !== undefined)
  if (known.length === 0) return []
  const others = members.filter(
    ({ movedTo, state }) => leader === undefined && movedTo === undefined && state === "down"
  )
  // A join at another member's address removes the node, and then fails.
  const isTaken = known.some(({ movedTo }) => members.some(({ peerAddress }) => peerAddress === movedTo))
  const rest =
    others.length === 0 ? "" : `; nothing answers for ${listed(namesOf(others))} at the known addresses either`
  return [
    {
      members: namesOf([...known, ...others]),
      cause: "staleAddress",
      moves: known.map(({ movedTo, name, peerAddress }) => ({ name, from: peerAddress, to: movedTo })),
      remedy:
        leader === undefined || isTaken
          ? `keep the data directories${rest}; give the nodes their former addresses, or stop all and start them with ${peersFile}`
          : "restart it with its data and -join, so that the leader learns the new address"
    }
  ]
}

/** A node that has moved can still win an election, because its own connections work. */
const leaderMoved = ({ leader, members, running }: RqliteView): ReadonlyArray<Move> => {
  const to = leader?.answers?.last.health?.raftAddress
  if (leader === undefined || to === undefined || to === leader.peerAddress) return []
  if (running.every(({ last }) => (last.links.get(leader.id) ?? "up") === "up")) return []
  return [
    {
      members: [leader.name],
      moves: [{ name: leader.name, from: leader.peerAddress, to }],
      remedy:
        members.length === 1
          ? `give it its former address, or ${recovery}`
          : "restart it with its data and -join, so that the next leader learns the new address"
    }
  ]
}

const addressChanged = rule({
  code: "rqlite.addressChanged",
  level: "problem",
  detect: bySigns<RqliteView, Move>(moved, leaderMoved),
  summary: ({ moves }) =>
    moves
      .map(({ from, name, to }) => `${name} runs with the Raft address ${to}, but the cluster knows it at ${from}`)
      .join("; "),
  remedy: ({ remedy }) => remedy,
  page: {
    meaning: "A node has another Raft address than the cluster knows, so the other nodes cannot connect to it.",
    seen: "Coterie compares the address in the node's `/status` with the list of members.",
    remedy:
      "While there is a leader, restart the node with its data and `-join`. Otherwise give the nodes their former addresses, or stop all of them and start them with a `raft/peers.json`."
  }
})

/** A node lists its own URL for a member whose Raft address leads it to itself. */
export const dialsItself = ({ members, running }: ClusterView<NodeState>): ReadonlyArray<WrongAddress> =>
  members.flatMap(({ id: target, isVoter, name, peerAddress, silence }) => {
    const misled = running.filter(({ id, last }) => {
      const [own, other] = [id, target].map((one) => last.members.find((entry) => entry.id === one)?.origin)
      return id !== target && own !== undefined && own === other
    })
    const isAloneLocal = isLocalOnly(peerAddress) && !members.every((member) => isLocalOnly(member.peerAddress))
    if (!isVoter || !isAloneLocal || misled.length === 0) return []
    return {
      members: [name],
      subject: "peer address",
      level: "outage",
      cause: silence?.cause,
      address: peerAddress,
      fault: `which leads ${listed(namesOf(misled))} to their own port`,
      remedy: `what they forward fails, and they cannot lead; give ${name} a -raft-adv-addr that the others reach; then ${recovery}`
    }
  })

const votes = (some: RqliteView["members"]): number => some.filter(({ isVoter }) => isVoter).length

const guessing =
  "rqlite lists only the URLs of nodes that it reaches. Without credentials, Coterie also tries the same HTTP port on the host of an unreached member or leader, and on the hosts in a node's `-join`, if that names more than there are members."

const isolated = rule({
  code: "rqlite.isolated",
  level: "outage",
  impairs: "view",
  explainsAll: ["rqlite.cannotForward"],
  // Only the nodes that answer have tried the others. Ports that all refuse mean stopped nodes.
  detect: ({ leader, members, running }: RqliteView) => {
    const unseen = members.filter(
      ({ isReachedByPeers, silence }) => silence?.isOfPeerPort === true && isReachedByPeers === false
    )
    const link = unseen.find(({ silence }) => leader !== undefined || silence?.cause !== "refused")?.silence
    if (link === undefined || running.length === 0 || votes(unseen) < quorumSize(Math.max(1, votes(members)))) return []
    const level: Detection["level"] = leader === undefined ? "outage" : "problem"
    return [
      {
        members: namesOf(unseen),
        level,
        cause: link.cause,
        unseen,
        ...linkFault(link, unseen[0]?.peerAddress ?? "")
      }
    ]
  },
  summary: ({ cause, unseen, why }, { running }) => {
    const others = listed(unseen.map(({ name, peerAddress }) => `${name} at ${peerAddress}`))
    const isAlike = unseen.every(({ silence }) => silence?.cause === cause)
    return `${listed(namesOf(running))} cannot connect to ${others}${isAlike ? why : ""}, so writes fail there`
  },
  remedy: ({ remedy }, { leader }) =>
    leader === undefined
      ? `the others may still work; if they answer at their own URLs, ${remedy}; if not, bring them back with their data; only if they are gone for good, ${recovery}`
      : `${leader.name} still leads, so ${remedy}`,
  page: {
    meaning:
      "The nodes that answer cannot connect to a quorum, so writes fail there. The other nodes may still work, so the group is not judged.",
    seen: `\`/nodes\` reports the failed connections. ${guessing}`,
    remedy:
      "Run `check` at the other nodes' own URLs. If they work, fix the network. If not, bring them back with their data. Use `raft/peers.json` only if they are gone for good."
  }
})

/** A write has failed, so the connection had been open. */
const deadConnections = {
  why: " (broken pipe)",
  remedy:
    "its pooled connections are dead, as after the leader's restart; each of them fails one request, so check again, or restart the node that has them"
}

interface NotForwarding extends Detection {
  readonly summary: string
  readonly remedy: string | undefined
}

/** The leader's own connections carry the log, so a cut in the other direction leaves a node up to date. */
const cutFromLeader = ({ leader, running }: RqliteView): ReadonlyArray<NotForwarding> => {
  const cut = running.filter((member) => member.last.leader === leader?.id && isCutFromLeader(member))
  const link = leader && cut[0]?.last.links.get(leader.id)
  if (leader === undefined || link === undefined || link === "up") return []
  const { remedy, why } = link.detail.includes("broken pipe") ? deadConnections : linkFault(link, leader.peerAddress)
  // Its heartbeats show that it runs, though no node can name its URL.
  const isHeard = leader.isHeard === true && leader.silence?.isOfPeerPort === true
  return [
    {
      members: namesOf(isHeard ? [...cut, leader] : cut),
      cause: isHeard ? link.cause : undefined,
      summary: `${listed(namesOf(cut))} cannot connect to the leader ${leader.name} at ${leader.peerAddress}${why}, so writes fail there`,
      remedy
    }
  ]
}

const refusedByLeader = (view: RqliteView): ReadonlyArray<NotForwarding> =>
  view.running
    .filter((member) => !isCutFromLeader(member) && failsToForward(member, view))
    .map(({ name }) => ({
      members: [name],
      subject: "requests",
      lasts: 0,
      summary: `most requests that ${name} forwards to the leader ${view.leader?.name} are failing`,
      remedy:
        "read the errors that its clients get; if they are unauthorized, give every node the same users in its -auth file"
    }))

const cannotForward = rule({
  code: "rqlite.cannotForward",
  level: "problem",
  lasts: momentMillis,
  detect: (view: RqliteView) => [...cutFromLeader(view), ...refusedByLeader(view)],
  summary: ({ summary }) => summary,
  remedy: ({ remedy }) => remedy,
  page: {
    meaning:
      "A node is up to date, but cannot connect to the leader, or the leader keeps refusing the requests that it forwards. Writes and default reads need forwarding, so they fail at that node.",
    seen: "Its `/nodes` report the failed connection, or its count of failed forwarded requests in `/debug/vars` keeps rising. rqlite does not record their users.",
    remedy:
      "Check the firewall, the network and DNS from that node to the leader's Raft address, and the peer certificates. If the node can connect, compare the users in the nodes' `-auth` files."
  }
})

const alone = rule({
  code: "rqlite.alone",
  level: "problem",
  explainsAll: ["rqlite.cannotForward"],
  detect: ({ members, running: [only] }: RqliteView) => {
    if (only === undefined || members.length > 1) return []
    const caller = foreignLeaderOf(only.last)
    const expects = Number(/-bootstrap-expect.(\d+)/.exec(only.last.counters?.joinFlags ?? "")?.[1] ?? 0)
    if (caller === undefined && expects < 2) return []
    return [{ members: [only.name], impairs: caller === undefined ? undefined : ("view" as const), caller, expects }]
  },
  summary: ({ caller, expects, members }) =>
    `${listed(members)} is its cluster's only member, though ${caller === undefined ? `it was started with -bootstrap-expect ${expects}` : `the leader at ${caller} counts it as a member`}`,
  remedy: ({ caller, members }) =>
    `check the other nodes at their own URLs; keep the cluster that has the data you need, and let the rest join it with new data directories${caller === undefined ? `; if ${listed(members)} should run alone, drop that flag` : ""}`,
  page: {
    meaning:
      "A node has the data directory of a cluster with no other member, and that overrules its flags. It shares no writes with the nodes that it was meant to join.",
    seen: "The node lists only itself, though its command line in `/debug/vars` has `-bootstrap-expect`, or another cluster's leader calls it. From 10.8 on, rqlite shows no command line.",
    remedy:
      "Check the other nodes at their own URLs. Keep the cluster that has the data you need, and let the rest join it with new data directories."
  }
})

const mayHaveReapedVoter = (state: RqliteState): boolean =>
  state.counters?.reaped === "anyNode" ||
  (state.counters?.reaped !== undefined && (reapTimeoutOf(state) ?? "unset") !== "unset")

const removalIn = ({ running }: RqliteView): ReadonlyArray<string> => {
  if (running.some(({ last }) => mayHaveReapedVoter(last)))
    return ["was unreachable for longer than -raft-reap-node-timeout"]
  return running.some(({ last }) => last.counters?.hasLetLeave === true)
    ? ["stopped with -raft-cluster-remove-shutdown"]
    : []
}

const reaped = rule({
  code: "rqlite.reaped",
  level: "problem",
  detect: (view: RqliteView) =>
    votes(view.members) % 2 === 0 ? removalIn(view).map((why) => ({ members: [], why })) : [],
  summary: ({ why }, { members }) =>
    `rqlite has removed a node that ${why}; the voters left are ${listed(namesOf(members.filter(({ isVoter }) => isVoter)))}`,
  remedy: "keep clients away from that node, and restart it with -join, or add another",
  page: {
    meaning:
      "`-raft-reap-node-timeout` or `-raft-cluster-remove-shutdown` has removed a node. An even number of voters is left, so probably nothing has taken its place.",
    seen: "No list shows a node that was removed, but `/debug/vars` counts the removals. From 10.8 on, rqlite does not show `-raft-cluster-remove-shutdown`.",
    remedy: "Keep clients away from the removed node. Restart it with `-join`, or add another node."
  }
})

export const clusterRules = [addressChanged, isolated, alone, reaped, cannotForward]
