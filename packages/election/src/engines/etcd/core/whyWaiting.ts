import { listed } from "../../diagnosis/core/names.ts"
import { applyRules } from "../../diagnosis/core/rule.ts"
import { peerCertificateRules } from "../../raft/core/rules/peerCertificates.ts"
import { namesOf } from "../../raft/core/wording.ts"
import type { ListedMember } from "../../raft/RaftSurvey.ts"
import type { Validity } from "../../raft/Validity.ts"
import type { EtcdMetrics, EtcdPeerPort } from "../EtcdSurvey.ts"
import { recovery } from "./advice.ts"
import { hasNotJoined } from "./EtcdFacts.ts"

/** What the peer port of a listed member has answered, and the metrics at its client URL. */
export interface PeerAnswers {
  readonly member: ListedMember
  readonly port: EtcdPeerPort | undefined
  readonly chain: ReadonlyArray<Validity>
  readonly metrics: EtcdMetrics | undefined
}

/** A member that has never had a quorum knows no client URLs, so each member's own port must tell its own. */
export const clientUrlOf = ({ peerOrigin }: ListedMember, port: EtcdPeerPort | undefined): string | undefined =>
  port?.members?.find((entry) => entry.peerOrigin === peerOrigin)?.origin

/** The facts in these answers. */
export const peersOf = (all: ReadonlyArray<PeerAnswers>): ReadonlyArray<AskedPeer> =>
  all.map(({ chain, member, metrics, port }) => ({
    name: member.name,
    origin: member.peerOrigin ?? "",
    port,
    chain,
    isServing: metrics?.hasLeader === true,
    clientUrl: clientUrlOf(member, port),
    getsSnapshot: all.some((other) => other.metrics?.sendsSnapshotTo.includes(member.id) === true),
    isNew: hasNotJoined(member)
  }))

/** A peer port that was asked. */
export interface AskedPeer {
  readonly name: string
  readonly origin: string
  readonly port: EtcdPeerPort | undefined
  readonly chain: ReadonlyArray<Validity>
  /** Its member serves clients, and has a leader. */
  readonly isServing?: boolean
  /** Where it serves them. */
  readonly clientUrl?: string | undefined
  /** The leader is sending its member a snapshot. */
  readonly getsSnapshot?: boolean
  /** Its member was added, and has never joined. */
  readonly isNew?: boolean
}

/**
 * `own` is the port beside the client port `host`, and `peers` are the members that it lists. Undefined if nothing
 * points to etcd.
 */
export const whyWaiting = (
  host: string,
  own: AskedPeer,
  peers: ReadonlyArray<AskedPeer>,
  nowMillis: number
): string | undefined => {
  if (peers.length === 0) {
    // A handshake does not show that the server is etcd, nor which host its peers expect.
    const chain = own.chain.map((one) => ({ ...one, isForOtherHost: false }))
    const [fault] = certificateFaults([{ ...own, chain }], nowMillis)
    return fault === undefined ? undefined : `${host} accepts connections but does not answer; if it is etcd, ${fault}`
  }
  const self = peers.find(({ origin }) => origin === own.origin)
  const serving = peers.filter(({ isServing }) => isServing === true)
  const faults = [
    ...(self?.getsSnapshot === true
      ? [
          "the leader is sending it a snapshot: wait up to a minute for each GB of data, and then check the bandwidth between them, and its disk"
        ]
      : []),
    ...otherClusters(own, peers),
    ...certificateFaults(peers, nowMillis),
    ...unreachablePorts(peers, self === undefined ? own : undefined)
  ]
  const subject = `etcd at ${host}${self === undefined ? "" : ` (${self.name})`} answers no client`
  if (faults.length === 0 && peers.length === 1) return `${subject}; check its log and its disk`
  const state =
    serving.length > 0
      ? `, though ${listed(namesOf(serving))} ${serving.length === 1 ? "has" : "have"} a leader`
      : ", as when it has found no quorum since its start"
  const guess = `all peer ports answer from here, so read its log, and check ${serving.length > 0 ? "its disk, its limit of open files, " : ""}the firewall and the peer certificates between the members`
  const elsewhere = serving
    .flatMap(({ clientUrl }) => clientUrl ?? [])
    .slice(0, 1)
    .map((url) => `for the whole diagnosis, check ${url}`)
  return [subject + state, ...(faults.length === 0 ? [guess] : faults), ...elsewhere].join("; ")
}

const certificateFaults = (peers: ReadonlyArray<AskedPeer>, nowMillis: number): ReadonlyArray<string> => {
  const chains = peers.map(({ chain, isServing, name }) => ({ name, chain, mustFitHost: isServing !== true }))
  // A certificate that is still valid explains nothing.
  const faults = applyRules(peerCertificateRules("etcd"), { peers: chains, nowMillis }).filter(
    ({ code, impairs }) => code !== "etcd.peerCertificateExpires" || impairs === "copy"
  )
  return [...Map.groupBy(faults, ({ code }) => code).values()].map(
    (same) => `${same.map(({ summary }) => summary).join("; ")}: ${same[0]?.remedy}`
  )
}

const otherClusters = (own: AskedPeer, peers: ReadonlyArray<AskedPeer>): ReadonlyArray<string> => {
  const foreign = peers.filter(({ port }) => (port?.clusterId ?? own.port?.clusterId) !== own.port?.clusterId)
  if (foreign.length === 0) return []
  const remedy = [...Map.groupBy(foreign, ({ port }) => port?.clusterId).values()].some(
    ({ length }) => 2 * length > peers.length
  )
    ? "keep a copy of its data directory; if they have the right data, remove it from their cluster, add it again, and start it with an empty directory and --initial-cluster-state=existing"
    : "keep a copy of every data directory; then give all members the same --initial-cluster and --initial-cluster-token, and restore them from one snapshot, or start a cluster that never had data with empty directories"
  return [`it has another cluster id than ${listed(namesOf(foreign))}: ${remedy}`]
}

/** `unlisted` is the member's own port, if no listed URL is known to lead to it. */
const unreachablePorts = (peers: ReadonlyArray<AskedPeer>, unlisted: AskedPeer | undefined): ReadonlyArray<string> => {
  const labelled = (some: ReadonlyArray<AskedPeer>) =>
    listed(
      some.map(({ isNew, name, origin }) => `${name} (${origin}${isNew === true ? ", added but never joined" : ""})`)
    )
  const unreachable = peers.filter(({ port }) => port === undefined || port.state === "refused")
  // The member that gave this list runs, so the list lacks an address that leads to it.
  if (unreachable.length === peers.length)
    return [
      `none of its peer URLs answers from here, not even its own: ${labelled(peers)}; if the addresses have changed, keep every data directory, and give the members their former addresses, or restore the cluster from a copy of one member's database; otherwise check DNS, the firewall and --listen-peer-urls`
    ]
  const about = (state: EtcdPeerPort["state"] | undefined, fault: string, remedy: string) => {
    const some = peers.filter(({ port }) => port?.state === state)
    return some.length === 0 ? [] : [`${fault} ${labelled(some)}: ${remedy}`]
  }
  return [
    ...about(
      "refused",
      "nothing listens for",
      `${unreachable.every(({ isNew }) => isNew === true) ? "start it with --initial-cluster-state=existing" : "start what has stopped, with its data"}, and read its log if it exits; if it runs, have it listen at that address`
    ),
    ...about(undefined, "no answer comes from", "check the host, the address and the firewall"),
    ...about("otherScheme", "the scheme is wrong for", "make --listen-peer-urls fit it"),
    ...(unlisted === undefined || unreachable.length === 0
      ? []
      : [`this member itself listens at ${unlisted.origin}, so check whether its own URL is among those`]),
    ...(2 * unreachable.length < peers.length || peers.some(({ isServing }) => isServing === true)
      ? []
      : [`only if the missing members are gone for good, ${recovery}`])
  ]
}
