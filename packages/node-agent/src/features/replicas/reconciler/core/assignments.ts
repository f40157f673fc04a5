/** Compares the nodes' records with the group's status, and says which records must change. */
import { nodeOfReplica } from "@coterie/election/rules"

import {
  areSame,
  asRecorded,
  isLaterThan,
  keepingPort,
  recordedIn,
  type RecordedSettings
} from "../../model/core/groupSettings.ts"
import { agree, keepsMajority, latestOf } from "../../model/core/identity.ts"
import { beganWithRecovery, encodeBar, encodeForget, isBarredByCoordinator } from "../../model/core/lifecycle/codec.ts"
import { hasOtherId } from "../../model/core/lifecycle/conflicts.ts"
import { isOutsider } from "../../model/core/lifecycle/endedIds.ts"
import { isKept, type ReportedReplica } from "../../model/core/lifecycle/ReplicaState.ts"
import type { Assignment, GroupIdentity, MembershipRecord } from "../../model/records.ts"
import type { GroupSpec } from "../../model/RegistryEntry.ts"
import { type ClusterState, isGivenUp, type NodeStatus, responds } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import { isInherited } from "./confirm.ts"

/** The changes to one node's records of one group. `group` is undefined if no host lists or wants it. */
export const assignmentsAt = (
  node: NodeStatus,
  name: string,
  group: CoordinatedGroup | undefined,
  cluster: ClusterState
): ReadonlyArray<Assignment> => {
  const groupReport = node.groupReports.get(name)
  if (groupReport === undefined || node.keepsRecords !== true || node.state !== "up") return []
  const isManaged = group?.wanted !== undefined
  const ended = groupReport.records.filter(
    (record) =>
      !groupReport.replicas.some((replica) => replica.name === record.name) &&
      !(isManaged && group.identity?.members.includes(record.name) === true)
  )
  return [
    ...ended.map((record) => encodeForget({ group: name, name: record.name })),
    ...groupReport.replicas.flatMap(
      (replica) => (isManaged ? assignmentOf(replica, group, cluster) : leftoverOf(replica, cluster)) ?? []
    )
  ]
}

/**
 * Its group may have been deleted. The record keeps clients away, and the group out of the registry, also after
 * `coterie recommission`.
 */
const leftoverOf = (
  { group, name, node, record, spec }: ReportedReplica,
  cluster: ClusterState
): Assignment | undefined =>
  spec !== undefined && record !== undefined && !isBarredByCoordinator(record) && isGivenUp(node, cluster)
    ? { group, name, identity: record.identity, joined: record.joined, ...encodeBar(true) }
    : undefined

/** By node, without the nodes whose records of the group are current. */
export const assignmentsOf = (group: CoordinatedGroup, cluster: ClusterState) =>
  [...cluster.nodes.values()]
    .map((node) => [node.id, assignmentsAt(node, group.group, group, cluster)] as const)
    .filter(([, assignments]) => assignments.length > 0)

const assignmentOf = (
  replica: ReportedReplica,
  group: CoordinatedGroup,
  cluster: ClusterState
): Assignment | undefined => {
  const { conflicts, registered, states } = group
  const { name } = replica
  const record: Partial<MembershipRecord> = replica.record ?? {}
  // A node never goes back to an earlier chain, and the replica of another id may have a later one.
  const identity = isOutsider(replica, registered) ? latestOf([group.identity, record.identity]) : group.identity
  const mustBar = conflicts.has(name) || isKept(states.get(name))
  const joined =
    identity !== undefined && joins(replica, identity, group) && isEstablished(identity, group, cluster)
      ? { id: identity.id, epoch: identity.epoch }
      : record.joined
  const settings = keepingPort(record, settingsFor(replica, registered))
  const isCurrent =
    areSame(record, settings) &&
    mustBar === isBarredByCoordinator(record) &&
    isSameJoin(identity, record.identity) &&
    identity?.token === record.identity?.token &&
    isSameJoin(joined, record.joined)
  return isCurrent ? undefined : { group: group.group, name, identity, joined, ...encodeBar(mustBar), ...settings }
}

/** A record with a later revision stays, because it corrects the registry. */
const settingsFor = (replica: ReportedReplica, spec: GroupSpec | undefined): RecordedSettings =>
  spec === undefined || spec.founding !== undefined || isOutsider(replica, spec) || isLaterThan(replica.record, spec)
    ? recordedIn(replica.record ?? {})
    : asRecorded(spec)

const isSameJoin = (one: MembershipRecord["joined"], other: MembershipRecord["joined"]): boolean =>
  one?.id === other?.id && one?.epoch === other?.epoch

/**
 * No replica joins an id before a majority of the voters has stored it. Otherwise the next coordinator might not find
 * the id and make another, and the replica would belong to an earlier group.
 */
const isEstablished = (identity: GroupIdentity, group: CoordinatedGroup, cluster: ClusterState): boolean => {
  if (isInherited(identity, group, cluster)) return false
  const { nodes } = cluster
  const holders = group.records.filter((record) => record.identity?.id === identity.id)
  if (beganWithRecovery(identity) || holders.some(({ joined }) => joined?.id === identity.id)) return true
  const names = holders.flatMap((record) => (record.identity?.token === identity.token ? record.name : []))
  // A member that is not ours stores nothing, and neither does an agent without keys.
  const couldStore = (voter: string) => {
    const id = nodeOfReplica(voter, nodes)
    return id !== undefined && (nodes.get(id)?.keepsRecords === true || !responds(nodes.get(id)))
  }
  return (
    keepsMajority(identity.voters, names) || identity.voters.filter(couldStore).every((voter) => names.includes(voter))
  )
}

/** A member without this id adopts it once it follows the group's leader. A new replica gets it before it starts. */
const joins = (
  replica: ReportedReplica,
  identity: GroupIdentity,
  { conflicts, intents }: CoordinatedGroup
): boolean => {
  const { follows = "", name, record, view } = replica
  const isMember = identity.members.includes(name)
  if (isMember && identity.members.includes(follows) && agree(view?.voters ?? [], identity.voters)) return true
  if (conflicts.has(name) || hasOtherId(replica, identity)) return false
  return intents.some((intent) => intent.name === name) || (isMember && record?.joined !== undefined)
}
