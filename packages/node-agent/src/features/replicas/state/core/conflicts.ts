/** Finds a group's current identity among the nodes' records, and the replicas that contradict it. */
import { endOf, isOutsider } from "../../model/core/groupIds.ts"
import { agree, keepsMajority, latestOf, mayHaveHad } from "../../model/core/identity.ts"
import type { GroupIdentity } from "../../model/records.ts"
import type { GroupSpec } from "../../model/RegistryEntry.ts"
import { type ClusterState, type GroupReport, mayExist, type ReportedReplica, votersKnownTo } from "./ClusterState.ts"
import type { Reason } from "./Reason.ts"

export interface Identified {
  /**
   * Undefined until the first reading, and after every replica that had it is gone. `latestIdentity` is then still the
   * last one.
   */
  readonly identity: GroupIdentity | undefined
  readonly latestIdentity: GroupIdentity | undefined
  /** The replicas that contradict the group. They are quarantined, and such a member counts as not responding. */
  readonly conflicts: ReadonlyMap<string, Reason>
}

export const identify = (
  group: string,
  { records, replicas }: Pick<GroupReport, "records" | "replicas">,
  cluster: ClusterState
): Identified => {
  const registered = cluster.entries?.get(group)?.group
  const own = replicas.filter((replica) => outsideReason(replica, registered, cluster) === undefined)
  // The registry names the id, so the chain of any other id has no say, however recent it is.
  const foreign = new Set([...chainsOf(replicas), ...(registered?.earlier?.ids ?? [])])
  for (const id of [registered?.id, ...chainsOf(own)]) foreign.delete(id)
  const known = [cluster.identities.get(group), ...records.map((record) => record.identity)]
  const best = latestOf(known.filter((one) => !foreign.has(one?.id)))
  // Nobody goes back to an earlier chain. If a failed recovery of an earlier release has spread its own, a new one must supersede both.
  const accepted = latestOf([best, known[0], ...own.map(({ record }) => record?.identity)])
  const latest = accepted === best ? best : undefined
  // A host may delete a group and create it again between two polls.
  const identity = latest?.voters.some((name) => mayExist(group, name, cluster)) === true ? latest : undefined
  const conflicts = new Map<string, Reason>()
  for (const replica of replicas) {
    const conflict =
      outsideReason(replica, registered, cluster) ??
      (identity === undefined ? rivalryOf(replica, own) : contradictionOf(replica, identity))
    if (conflict !== undefined) conflicts.set(replica.name, conflict)
  }
  return { identity, latestIdentity: latestOf(known), conflicts }
}

const chainsOf = (replicas: ReadonlyArray<ReportedReplica>) =>
  replicas.flatMap(({ record, spec }) => [spec?.id, record?.joined?.id])

const outsideReason = (replica: ReportedReplica, group: GroupSpec | undefined, { ends }: ClusterState) => {
  const _tag = endOf(replica, ends) ?? (isOutsider(replica, group) ? ("otherId" as const) : undefined)
  return _tag && ({ _tag } as const)
}

export const hasOtherId = ({ record }: ReportedReplica, { id }: GroupIdentity): boolean =>
  record?.joined !== undefined && record.joined.id !== id

export const contradictionOf = (replica: ReportedReplica, identity: GroupIdentity): Reason | undefined => {
  const { isRetired, record } = replica
  const known = votersKnownTo(replica)
  const theirs = identity.voters
  if (hasOtherId(replica, identity)) return { _tag: "earlierChain", own: known, theirs }
  if (known === undefined || agree(known, identity.voters)) return undefined
  // A replica that was merely away has an old list, which its record vouches for.
  const isMerelyOld =
    record?.joined === undefined
      ? (isRetired && !replica.isRunning) || missedItsRemoval(replica, identity)
      : record.hasJumped !== true
  return isMerelyOld ? undefined : { _tag: "otherVoters", own: known, theirs }
}

/**
 * A node may be away from before its group gets an id until long after its replica's removal. That replica has an old
 * list, and no leader.
 */
const missedItsRemoval = (replica: ReportedReplica, identity: GroupIdentity): boolean =>
  identity.removed.some(({ name }) => name === replica.name) &&
  replica.follows === undefined &&
  mayHaveHad(identity, votersKnownTo(replica) ?? [], replica.name)

/**
 * For a group that has no identity yet. Of two clusters that contradict each other, the smaller one or the one without
 * a leader is quarantined.
 */
const rivalryOf = (replica: ReportedReplica, all: ReadonlyArray<ReportedReplica>): Reason | undefined => {
  const own = votersKnownTo(replica)
  if (own === undefined) return undefined
  // The nodes that know the group's id may all be down.
  if (replica.record?.hasJumped === true && own.length < 3) return { _tag: "shrunk", own }
  for (const other of all) {
    const theirs = votersKnownTo(other)
    if (theirs === undefined || other.isRetired || keepsMajority(theirs, own)) continue
    if (theirs.length > own.length || (theirs.length === own.length && other.follows !== undefined))
      return { _tag: "rival", own, rival: other.name, theirs }
  }
  return undefined
}
