/** Combines the nodes' reports, and the last reading where there is one, into the status of each group. */
import { type HostedReplica, nodeOfReplica, type ReplicaIntent } from "@coterie/rebalancer/replicas"

import { areSame, latestOf } from "../../model/core/identity.ts"
import { classifyReplica } from "../../model/core/lifecycle/classifyReplica.ts"
import { isOnProbation } from "../../model/core/lifecycle/codec.ts"
import { conflictOf, foreignIdOf } from "../../model/core/lifecycle/conflicts.ts"
import { mayDelete } from "../../model/core/lifecycle/mayDelete.ts"
import { isLeftBehind } from "../../model/core/lifecycle/mustStop.ts"
import type { Reason } from "../../model/core/lifecycle/Reason.ts"
import { type CoordinatedState, isKept, type ReportedReplica } from "../../model/core/lifecycle/ReplicaState.ts"
import type { LocalView } from "../../model/nodeCalls.ts"
import type { GroupIdentity } from "../../model/records.ts"
import type { GroupSpec } from "../../model/RegistryEntry.ts"
import type { Overview, ReplicaHealth } from "../../model/responses.ts"
import {
  type ClusterState,
  type GroupReport,
  groupThatLists,
  healthIn,
  mayExist,
  nodeOfMember,
  type NodeStatus,
  responds
} from "./ClusterState.ts"
import type { GroupProgress } from "./GroupProgress.ts"
import { hasHostFault } from "./hostFaults.ts"

export interface MemberStatus {
  readonly name: string
  /** Undefined for a member that is not ours. */
  readonly node: string | undefined
  readonly isVoter: boolean
  readonly isUp: boolean
  /** It may be replaced. */
  readonly isDead: boolean
  /** Only in a group of the registry. */
  readonly health?: ReplicaHealth | undefined
}

/** A group as the coordinator sees it, from the reports of all nodes. */
export interface CoordinatedGroup extends GroupReport, Identified {
  readonly group: string
  /** Undefined if the group is to be left alone. */
  readonly wanted: number | undefined
  /** Undefined for a group of a host's `wanted`. */
  readonly registered?: GroupSpec | undefined
  readonly leader: string | undefined
  /** Why it fails its clients, by the diagnosis of an agent beside a member. */
  readonly outage: string | undefined
  /** Empty if no replica responds. */
  readonly members: ReadonlyArray<MemberStatus>
  readonly voters: ReadonlyArray<MemberStatus>
  /** The discarded replicas that the group can do without now. They count as not responding. */
  readonly leaving: ReadonlyArray<string>
  /** The intents that were not given up. */
  readonly moves: ReadonlyArray<ReplicaIntent>
  /** The replicas that are no members and have no intent. */
  readonly strays: ReadonlyArray<ReportedReplica>
  /** By the name of the replica. */
  readonly states: ReadonlyMap<string, CoordinatedState>
  /**
   * The reports alone show the wanted voters, all of them well, and nothing else. They also agree with the last
   * reading.
   */
  readonly isSettled: boolean
  readonly progress: GroupProgress | undefined
}

/** Even with `--dead`, a voter must be unreachable for this long: it may only be restarting. */
const writtenOffMillis = 5000

/** Every group that is wanted, or of which a node has a replica. */
export const groupStatuses = (cluster: ClusterState): ReadonlyMap<string, CoordinatedGroup> => {
  const byGroup = new Map<string, Array<GroupReport>>([...cluster.wanted.keys()].map((group) => [group, []]))
  for (const { groupReports } of cluster.nodes.values())
    for (const [group, groupReport] of groupReports) byGroup.set(group, [...(byGroup.get(group) ?? []), groupReport])
  const groups = [...byGroup].map(([group, groupReports]) => combine(group, groupReports, cluster))
  const existing = groups.filter(({ replicas, wanted }) => wanted !== undefined || replicas.length > 0)
  return new Map(existing.map((status) => [status.group, status]))
}

export const groupStatusOf = (group: string, cluster: ClusterState): CoordinatedGroup =>
  combine(
    group,
    [...cluster.nodes.values()].flatMap(({ groupReports }) => groupReports.get(group) ?? []),
    cluster
  )

const combine = (group: string, groupReports: ReadonlyArray<GroupReport>, cluster: ClusterState): CoordinatedGroup => {
  const { nodes } = cluster
  const replicas = groupReports.flatMap((groupReport) => groupReport.replicas)
  const intents = groupReports.flatMap((groupReport) => groupReport.intents)
  const admitted = groupReports.flatMap((groupReport) => groupReport.admitted)
  const records = groupReports.flatMap((groupReport) => groupReport.records)
  const wanted = cluster.wanted.get(group)
  const progress = cluster.progressByGroup.get(group)
  const identified = identify(group, { replicas, records }, cluster)
  const { conflicts, identity } = identified
  const heard = replicas.filter(({ name, node }) => responds(nodes.get(node)) && !conflicts.has(name))
  const view = bestView(heard)
  const reported = view === undefined ? [] : membersIn(view, heard, nodes)
  const listed = progress?.reading?.members ?? reported
  const leaving = leavingOf(identity?.discarded ?? [], listed)
  const members = listed.map(({ answers, isVoter, name }) => {
    const node = nodeOfMember(name, nodes)
    const isDiscarded = leaving.includes(name)
    const isDead =
      isVoter &&
      node !== undefined &&
      (isDiscarded || isReplaceable({ group, name, node }, conflicts.has(name), cluster))
    const health = cluster.entries?.has(group) === true ? healthIn(cluster, { group, name }) : undefined
    return { name, node, isVoter, isUp: answers && !isDiscarded && !conflicts.has(name), isDead, health }
  })
  const voters = members.filter(({ isVoter }) => isVoter)
  const strays = replicas.filter(({ name }) => ![...members, ...intents].some((one) => one.name === name))
  const moves = intents.filter(({ name }) => progress?.givenUp.includes(name) !== true && !conflicts.has(name))
  // While nothing responds, the members look like strays too.
  const outside = strays.filter(({ name }) => identity?.members.includes(name) !== true)
  const evidence = {
    ...identified,
    intents,
    strays: outside,
    term: termOf(view),
    groupThatLists: (one: ReportedReplica) => groupThatLists(one, cluster)
  }
  const states = new Map(replicas.map((one) => [one.name, classifyReplica(one, evidence)]))
  const leader = progress?.reading?.leader ?? view?.leader
  const outage = outageOf(group, heard, nodes)
  const stored = { replicas, intents, admitted, records, registered: cluster.entries?.get(group)?.group }
  // A failed disk may stay for weeks, and the group must not wait for the deletion of what is on it.
  const isOutOfReach = ({ name, node, spec }: ReportedReplica) =>
    spec !== undefined && nodes.get(node)?.state === "failing" && mayDelete(states.get(name))
  const derived = {
    leader,
    outage,
    members,
    voters,
    leaving,
    moves,
    strays: strays.filter((one) => !isOutOfReach(one)),
    states
  }
  const status = { group, wanted, progress, ...stored, ...derived, ...identified }
  return { ...status, isSettled: isSettled(status, reported, nodes) }
}

interface Identified {
  /**
   * Undefined until the first reading, and after every replica that had it is gone. `latestIdentity` is then still the
   * last one.
   */
  readonly identity: GroupIdentity | undefined
  readonly latestIdentity: GroupIdentity | undefined
  /** The replicas that contradict the group. They are quarantined, and such a member counts as not responding. */
  readonly conflicts: ReadonlyMap<string, Reason>
}

/** Finds a group's current identity among the nodes' records, and the replicas that contradict it. */
const identify = (
  group: string,
  { records, replicas }: Pick<GroupReport, "records" | "replicas">,
  cluster: ClusterState
): Identified => {
  const { ends } = cluster
  const registered = cluster.entries?.get(group)?.group
  const own = replicas.filter((replica) => foreignIdOf(replica, { ends, registered }) === undefined)
  // The registry names the id, so the chain of any other id is ignored, however recent it is.
  const foreign = new Set([...chainsOf(replicas), ...(registered?.earlier?.ids ?? [])])
  for (const id of [registered?.id, ...chainsOf(own)]) foreign.delete(id)
  const known = [cluster.identities.get(group), ...records.map((record) => record.identity)]
  const best = latestOf(known.filter((one) => !foreign.has(one?.id)))
  // No node goes back to an earlier chain. If a failed recovery of an earlier release has spread a later chain, the
  // group has no identity until a new chain supersedes both.
  const accepted = latestOf([best, known[0], ...own.map(({ record }) => record?.identity)])
  const latest = accepted === best ? best : undefined
  // A host may delete a group and create it again between two polls.
  const identity = latest?.voters.some((name) => mayExist(group, name, cluster)) === true ? latest : undefined
  const conflicts = new Map<string, Reason>()
  for (const replica of replicas) {
    const conflict = conflictOf(replica, { ends, identity, own, registered })
    if (conflict !== undefined) conflicts.set(replica.name, conflict)
  }
  return { identity, latestIdentity: latestOf(known), conflicts }
}

const chainsOf = (replicas: ReadonlyArray<ReportedReplica>) =>
  replicas.flatMap(({ record, spec }) => [spec?.id, record?.joined?.id])

/**
 * A discarded voter may still be needed for the majority. If n2 is discarded and n3 then dies, n1 alone could neither
 * remove n2 nor admit a new replica. So n2 counts as a voter again until n3 has been replaced.
 */
const leavingOf = (
  discarded: ReadonlyArray<string>,
  members: Readonly<ReturnType<typeof membersIn>>
): ReadonlyArray<string> => {
  const voters = members.filter(({ isVoter }) => isVoter)
  const others = voters.filter(({ answers, name }) => answers && !discarded.includes(name))
  return 2 * others.length > voters.length
    ? discarded
    : discarded.filter((name) => !voters.some((one) => one.name === name))
}

const outageOf = (group: string, replicas: ReadonlyArray<ReportedReplica>, nodes: ClusterState["nodes"]) =>
  replicas.flatMap(({ node }) => nodes.get(node)?.outages ?? []).find((one) => one.group === group)?.summary

const termOf = (view: LocalView | undefined) => (view?.leader === undefined ? undefined : view.term)

const isSettled = (
  { admitted, conflicts, identity, intents, states, strays, voters, wanted }: Omit<CoordinatedGroup, "isSettled">,
  reported: ReturnType<typeof membersIn>,
  nodes: ClusterState["nodes"]
): boolean => {
  const isSteady = ({ answers, isVoter, name }: (typeof reported)[number]) => {
    if (isVoter) return answers && voters.some((voter) => voter.name === name && voter.isUp)
    // A learner that we admitted has no name until it starts. Only a reading shows its address.
    const node = nodeOfMember(name, nodes)
    return node === undefined ? admitted.length === 0 : node === name
  }
  const names = reported.filter(({ isVoter }) => isVoter).map(({ name }) => name)
  if (names.length !== wanted || voters.length !== wanted || intents.length > 0 || !reported.every(isSteady))
    return false
  return identity === undefined
    ? strays.length === 0
    : areSame(identity.voters, names) &&
        strays.every((one) => isKept(states.get(one.name)) && !isLeftBehind(one, { conflicts, identity }))
}

/** Nothing is known about a member that is not ours, so it counts as healthy. */
const membersIn = (
  { learners, voters }: LocalView,
  heard: ReadonlyArray<ReportedReplica>,
  nodes: ClusterState["nodes"]
) =>
  [...voters, ...learners].map((name) => ({
    name,
    isVoter: voters.includes(name),
    answers:
      nodeOfMember(name, nodes) === undefined ||
      heard.some((replica) => replica.name === name && replica.follows !== undefined)
  }))

/** A replica that was cut off or removed has an old list of members, so a leader's view counts most. */
const bestView = (replicas: ReadonlyArray<ReportedReplica>): LocalView | undefined => {
  return replicas
    .filter(({ view }) => view !== undefined)
    .toSorted(
      (one, other) =>
        Number(other.follows !== undefined) - Number(one.follows !== undefined) ||
        (other.view?.term ?? 0) - (one.view?.term ?? 0) ||
        Number(other.follows === other.name) - Number(one.follows === one.name)
    )[0]?.view
}

/**
 * Both must hold: the readings have found the voter unreachable for long enough, and its node will not bring it back as
 * it was.
 */
const isReplaceable = (
  { group, name, node }: Pick<HostedReplica, "group" | "name" | "node">,
  isQuarantined: boolean,
  { entries, nodes, replaceMillis, progressByGroup }: ClusterState
): boolean => {
  const progress = progressByGroup.get(group)
  const since = progress?.unreachableSince.get(name)
  if (progress === undefined || since === undefined) return false
  const unreachableMillis = progress.readAt - since
  const host = nodes.get(node)
  if (host === undefined) return unreachableMillis >= replaceMillis
  const replica = host.groupReports.get(group)?.replicas.find((one) => one.name === name)
  const isGone = hasLost(host, replica, isQuarantined) || (entries?.has(group) === true && hasHostFault(host))
  const limit = host.isWrittenOff ? Math.min(writtenOffMillis, replaceMillis) : replaceMillis
  return isGone && !host.hasTurn && unreachableMillis >= limit
}

const hasLost = (host: NodeStatus, replica: ReportedReplica | undefined, isQuarantined: boolean): boolean =>
  host.state === "dead" ||
  host.isDrained ||
  (host.state === "up" && (replica === undefined || needsRebuild(replica) || isQuarantined))

/** A rebuilt replica that breaks again is left to the operator. */
const needsRebuild = (replica: ReportedReplica): boolean => replica.isBroken === true && !isOnProbation(replica)

/** The voters that respond. */
export const workingVoters = ({ voters }: CoordinatedGroup): number => voters.filter(({ isUp }) => isUp).length

export const damagedVoters = ({ voters }: CoordinatedGroup): ReadonlyArray<MemberStatus> =>
  voters.filter(({ health }) => health?.state === "damaged")

/** The node that a move empties, if any. */
export const sourceOf = ({ replaces }: ReplicaIntent, { nodes }: ClusterState): string | undefined =>
  replaces === undefined ? undefined : nodeOfReplica(replaces, nodes)

export const groupState = (group: CoordinatedGroup): Overview["groups"][number]["state"] => {
  const { conflicts, identity, intents, leader, progress, voters, wanted } = group
  if (wanted === undefined) return "unmanaged"
  if (leader === undefined || workingVoters(group) * 2 <= voters.length) return "unavailable"
  if (group.outage !== undefined || damagedVoters(group).length > 0) return "degraded"
  if (intents.length > 0) return "moving"
  const isHeldUp = progress?.kind === "Blocked" || (identity === undefined && conflicts.size > 0)
  if (workingVoters(group) !== wanted || voters.length !== wanted || isHeldUp) return "degraded"
  return hasLeftovers(group) ? "moving" : "ok"
}

const hasLeftovers = ({ states, members, strays }: CoordinatedGroup): boolean =>
  strays.some(({ name }) => !isKept(states.get(name))) ||
  members.some(({ isVoter, name, node = name }) => !isVoter && node !== name)

/** One group as of one moment. */
export interface GroupSnapshot {
  readonly status: CoordinatedGroup
  readonly cluster: ClusterState
}

/**
 * In order of name; undefined outside the registry. While no replica responds, the voters are those that were last
 * confirmed.
 */
export const healthOfVoters = ({ cluster, status: { group, identity, registered, voters } }: GroupSnapshot) =>
  registered &&
  (voters.length > 0 ? voters.map(({ name }) => name) : (identity?.voters ?? []))
    .toSorted()
    .map((name) => Object.assign({ name, node: nodeOfMember(name, cluster.nodes) }, healthIn(cluster, { group, name })))
