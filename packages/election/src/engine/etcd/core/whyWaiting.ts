import { peerCertificateFindings } from "../../raft/core/certificateFindings.ts"
import { listed, namesOf } from "../../raft/core/raftReading.ts"
/** Why a member answers no client, by what its peer port and those of the other members show. */
import type { Validity } from "../../raft/Validity.ts"
import type { EtcdPeerPort } from "../EtcdSurvey.ts"
import { recovery } from "./judgeEtcd.ts"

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

/** `own` is the port beside the client port `host`, and `peers` are the members that it lists. Undefined if nothing points to etcd. */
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
    return fault === undefined
      ? undefined
      : `${host} accepts connections but does not answer; if it is etcd, ${fault}`
  }
  const self = peers.find(({ origin }) => origin === own.origin)
  const serving = peers.filter(({ isServing }) => isServing === true)
  const faults = [
    ...(self?.getsSnapshot === true
      ? [
          "the leader is sending it a snapshot: wait, and if this persists, check the bandwidth between them, and its disk"
        ]
      : []),
    ...otherClusters(own, peers),
    ...certificateFaults(peers, nowMillis),
    ...silentPorts(peers, self === undefined ? own : undefined)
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
  const isExpired = ({ chain }: AskedPeer) => chain.some(({ toMillis }) => toMillis < nowMillis)
  const faults = peerCertificateFindings("etcd", chains, nowMillis).filter(
    ({ code, members }) =>
      code !== "etcd.peerCertificateExpires" ||
      peers.some((peer) => members.includes(peer.name) && isExpired(peer))
  )
  return [...Map.groupBy(faults, ({ remedy }) => remedy)].map(
    ([remedy, same]) => `${same.map(({ summary }) => summary).join("; ")}: ${remedy}`
  )
}

const otherClusters = (own: AskedPeer, peers: ReadonlyArray<AskedPeer>): ReadonlyArray<string> => {
  const foreign = peers.filter(({ port }) => (port?.clusterId ?? own.port?.clusterId) !== own.port?.clusterId)
  if (foreign.length === 0) return []
  const remedy = [...Map.groupBy(foreign, ({ port }) => port?.clusterId).values()].some(
    ({ length }) => 2 * length > peers.length
  )
    ? "keep a copy of its data folder; if they have the right data, remove it from their cluster, add it anew, and start it with an empty folder and --initial-cluster-state=existing"
    : "keep a copy of every data folder; then give all members the same --initial-cluster and --initial-cluster-token, and restore them from one snapshot, or start a cluster that never had data with empty folders"
  return [`it has another cluster id than ${listed(namesOf(foreign))}: ${remedy}`]
}

/** `unlisted` is the member's own port, if no listed URL is known to lead to it. */
const silentPorts = (
  peers: ReadonlyArray<AskedPeer>,
  unlisted: AskedPeer | undefined
): ReadonlyArray<string> => {
  const labelled = (some: ReadonlyArray<AskedPeer>) =>
    listed(
      some.map(
        ({ isNew, name, origin }) => `${name} (${origin}${isNew === true ? ", added but never joined" : ""})`
      )
    )
  const silent = peers.filter(({ port }) => port === undefined || port.state === "refused")
  // The member that gave this list runs, so the list lacks an address that leads to it.
  if (silent.length === peers.length)
    return [
      `none of its peer URLs answers from here, not even its own: ${labelled(peers)}; if the addresses have changed, keep every data folder, and give the members their former addresses, or restore the cluster from a copy of one member's database; otherwise check DNS, the firewall and --listen-peer-urls`
    ]
  const about = (state: EtcdPeerPort["state"] | undefined, fault: string, remedy: string) => {
    const some = peers.filter(({ port }) => port?.state === state)
    return some.length === 0 ? [] : [`${fault} ${labelled(some)}: ${remedy}`]
  }
  return [
    ...about(
      "refused",
      "nothing listens for",
      `${silent.every(({ isNew }) => isNew === true) ? "start it with --initial-cluster-state=existing" : "start what has stopped, with its data"}, and read its log if it exits; if it runs, have it listen at that address`
    ),
    ...about(undefined, "no answer comes from", "check the host, the address and the firewall"),
    ...about("otherScheme", "the scheme is wrong for", "make --listen-peer-urls fit it"),
    ...(unlisted === undefined || silent.length === 0
      ? []
      : [`this member itself listens at ${unlisted.origin}, so check whether its own URL is among those`]),
    ...(2 * silent.length < peers.length || peers.some(({ isServing }) => isServing === true)
      ? []
      : [`only if the missing members are gone for good, ${recovery}`])
  ]
}
