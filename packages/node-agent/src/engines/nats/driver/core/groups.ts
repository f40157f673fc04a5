/** The meta group, streams and consumers as replica groups, with the state of each replica. */
import type { EngineMember, ReplicaCopy, ReplicaGroup } from "@coterie/election"

import { type Asset, hasUncertainVoters, holdersOf, isHeard, streamNameOf, unreported } from "./assets.ts"
import type { NatsFacts } from "./facts.ts"
import { errorsOf, isAbout } from "./healthErrors.ts"
import { reportBy } from "./ownReports.ts"
import { type Host, hostsOf, whyMayNotTake } from "./placement.ts"
import { isRunning } from "./servers.ts"
import { isIdle, isResting } from "./times.ts"

/** Under writes, JetStream's `current` flickers: a replica is often a few entries behind. */
const lagMax = 100

const metaRecovery =
  "bring them back under the same server_name; only a meta leader can remove servers that are gone for good, and from NATS 2.15 on, nats server cluster rescue lets the rest elect one; then remove the missing ones at once"

const lostRecovery =
  "bring those servers back with their store_dir and server_name; only if they are gone for good, run nats server cluster peer-remove for each, then recreate what they held, or restore it from a backup"

/** What all groups have in common. */
interface Context {
  /** The servers that run JetStream. */
  readonly up: ReadonlySet<string>
  /** A server that is out of file descriptors keeps its routes, but takes no client and cannot store a vote. */
  readonly stuck: ReadonlySet<string>
  readonly memoryStreams: ReadonlySet<string>
  readonly hosts: ReadonlyArray<Host>
}

/** The groups that the poll can judge. */
export const groupsOf = (facts: NatsFacts): ReadonlyArray<ReplicaGroup> => {
  const { assets, entry, isCore, isolation, members, meta, streams, turnedOff } = facts
  if (isCore) return []
  const namesOf = (is: (member: EngineMember) => boolean) => new Set(members.filter(is).map(({ name }) => name))
  const context: Context = {
    up: namesOf((member) => isRunning(member) && !turnedOff.includes(member.name)),
    stuck: namesOf(({ isOutOfReach, silence }) => silence?.cause === "timedOut" && isOutOfReach !== true),
    hosts: hostsOf(facts.system?.jetStream ?? []),
    memoryStreams: new Set(assets.filter(({ stream }) => stream?.config.storage === "memory").map(({ name }) => name))
  }
  const isClustered = entry === undefined || entry.cluster !== undefined
  // Without a meta leader, servers that all run are only a part of the voters.
  const isPartial = ({ copies, rule }: ReplicaGroup) =>
    rule === "vote" && "failure" in streams && copies.every(({ state }) => state !== "down")
  return [
    ...(isClustered && meta === undefined ? [assumedMeta(members, context)] : []),
    ...assets.map((asset) => groupOf(facts, asset, context))
  ].filter((group) => (isolation === undefined ? !isPartial(group) : group.leader !== undefined))
}

const groupOf = (facts: NatsFacts, asset: Asset, context: Context): ReplicaGroup => {
  const { kind, leader, name } = asset
  const holders = holdersOf(asset)
  const excused = kind === "group" ? excusedByRescue(facts, asset, context) : []
  const rule = hasUncertainVoters(facts, asset) ? "vote" : "quorum"
  const isLost = !holders.some((holder) => context.up.has(holder))
  return {
    kind,
    name,
    rule,
    leader,
    copies: holders.map((member) => ({
      member,
      canLead: !excused.includes(member),
      state: stateOf(facts, asset, member, context)
    })),
    ...positionOf(asset),
    ...ackFloorOf(facts, asset),
    recovery: kind === "group" ? metaRecovery : isLost ? lostRecovery : undefined,
    candidates: candidatesOf(asset, context),
    ...(rule === "quorum" && leader === undefined && canElect(holders, context) && { isFailingOver: true }),
    ...(isVolatile(asset, context) && { isVolatile: true })
  }
}

/**
 * Removing messages, even all of them, keeps a stream's last sequence. Only the leader's counts, since a follower may
 * still be copying.
 */
const positionOf = ({ replicas, leader, stream }: Asset): Pick<ReplicaGroup, "position"> => {
  if (stream === undefined) return {}
  const isFromLeader = leader !== undefined && (replicas?.some(({ server }) => server.name === leader) ?? true)
  const value = isFromLeader ? stream.state.last_seq : undefined
  return { position: { name: "last sequence", value, created: stream.created } }
}

/**
 * It counts deliveries, because a consumer with a filter skips stream sequences without storing that. Only the leader's
 * counts.
 */
const ackFloorOf = (facts: NatsFacts, { consumer, leader }: Asset): Pick<ReplicaGroup, "position"> => {
  if (consumer === undefined) return {}
  const isFromLeader = leader !== undefined && !unreported(facts).includes(leader)
  const value = isFromLeader ? consumer.ack_floor?.consumer_seq : undefined
  return { position: { name: "ack floor", value, created: consumer.created } }
}

const stateOf = (facts: NatsFacts, asset: Asset, member: string, { stuck, up }: Context): ReplicaCopy["state"] => {
  const peer = asset.peers.find((one) => one.name === member)
  if (peer === undefined) return stuck.has(member) ? "unknown" : "current"
  if (!up.has(member)) return "down"
  // Without a leader, nobody knows how far a replica has come.
  if (asset.leader === undefined) return peer.offline === true ? "cutOff" : "behind"
  if (!isHeard(peer)) return "cutOff"
  if (stuck.has(member)) return "unknown"
  const lag = peer.current === true ? 0 : (peer.lag ?? 0)
  return lag > lagMax || (lag > 0 && isStalled(facts, asset, member)) ? "behind" : "current"
}

/** Whether a small lag is more than writes in flight: there are none, or the server's own health check says so. */
const isStalled = (facts: NatsFacts, asset: Asset, member: string): boolean => {
  const isQuiet = asset.consumer === undefined ? isIdle(asset) : isResting(asset.consumer)
  return isQuiet || errorsOf(facts, member).some((error) => isAbout(asset, error))
}

/** A group that lacks a leader though all its servers run has a fault that no election fixes. */
const canElect = (holders: ReadonlyArray<string>, { stuck, up }: Context): boolean => {
  const able = holders.filter((holder) => up.has(holder) && !stuck.has(holder)).length
  return able < holders.length && 2 * able > holders.length
}

/** A consumer has the storage of its stream, unless it asks for memory. */
const isVolatile = (asset: Asset, { memoryStreams }: Context): boolean =>
  asset.kind !== "group" && (asset.consumer?.config?.mem_storage === true || memoryStreams.has(streamNameOf(asset)))

/** A rescue lowers the meta group's quorum. Without these servers, which are down, a majority is that quorum. */
const excusedByRescue = ({ system }: NatsFacts, meta: Asset, { up }: Context): ReadonlyArray<string> => {
  const leading = reportBy(system?.jetStream, meta.leader)
  const quorum = leading?.data.meta_cluster?.quorum_needed ?? Infinity
  const voters = holdersOf(meta)
  return voters.filter((name) => !up.has(name)).slice(0, Math.max(0, voters.length - (2 * quorum - 1)))
}

/** The servers that NATS would use if the stream were placed anew. */
const candidatesOf = (asset: Asset, { hosts, up }: Context): ReadonlyArray<string> | undefined => {
  const { replicas, stream } = asset
  if (stream === undefined) return undefined
  const holder = replicas?.[0]?.server
  if (holder === undefined) return (stream.config.placement?.tags ?? []).length === 0 ? [...up] : undefined
  const replica = { stream, cluster: holder.cluster, staying: [] }
  const fitting = hosts.filter((host) => up.has(host.name) && whyMayNotTake(host, replica)?.isEnforced !== true)
  return [...new Set([...holdersOf(asset), ...fitting.map(({ name }) => name)])]
}

/** An ordinary account cannot see the meta group, but every server with JetStream votes in it. */
const assumedMeta = (members: ReadonlyArray<EngineMember>, { up }: Context): ReplicaGroup => ({
  kind: "group",
  name: "meta",
  rule: "vote",
  recovery: metaRecovery,
  copies: members.map(({ name }) => ({
    member: name,
    canLead: true,
    state: up.has(name) ? "current" : "down"
  }))
})
