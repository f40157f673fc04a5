/**
 * Gives each replica one state, and so decides whether its data may be deleted.
 *
 * A replica that has no move, and that its group does not list, is a stray. Most strays are leftovers: n3 was down, n4
 * replaced it, and n3 has returned. But suppose that n1, n2 and n4 were then emptied, and founded the group again under
 * their old names. n3 looks the same, and now has the only copy of the data. So being a stray is never enough. A stray
 * is `Removed` only if it does not contradict the group's identity (`conflicts.ts`), and all of this holds:
 *
 * - Its removal is proven. The chain has recorded it, or its node has recorded that a coordinator retired it or cancelled
 *   its move. For a replica that has joined no id, it is enough that the group still has a majority of the voters that
 *   the replica lists.
 * - Nothing suggests that it has data which the group lacks. It does not form a working cluster with other strays, and it
 *   has seen no later term than the members. In the example, n3's term is later than that of the new cluster.
 * - If it was cancelled before it ever joined, no group lists its address.
 *
 * Once the group has an identity, any other stray is `Quarantined` or `Orphaned`, and stays on its disk. An operator's
 * discard overrides every state.
 *
 * A replica's data is deleted in three cases:
 *
 * - It is `Removed` or `Discarded` (`mayDelete`). Once it is no member, `strayStep` of the rebalancer stops it. A later
 *   step reads the group again, and deletes the data if the group has the wanted number of sound voters.
 * - The registry has a tombstone for its id. Its own node removes it (`node/deletions.ts`), and it gets no state here. If
 *   it was still joining, any word of the deletion is enough (`node/fenceEnded.ts`).
 * - It is the first replica of a creation, recovery or restore that has failed, so it has never served
 *   (`node/bootstrap.ts`).
 */
import { keepsMajority } from "../../model/core/identity.ts"
import type { GroupIdentity } from "../../model/records.ts"
import {
  type ClusterState,
  type GroupReport,
  groupThatLists,
  type ReportedReplica,
  votersKnownTo
} from "./ClusterState.ts"
import type { Identified } from "./conflicts.ts"
import type { Reason } from "./Reason.ts"

export type ReplicaState =
  /** Its move is under way. */
  | { readonly _tag: "Joining" }
  /** The group lists it, or nothing is confirmed about the group yet. */
  | { readonly _tag: "Member" }
  /** This same group has removed it, or has cancelled its move. */
  | { readonly _tag: "Removed" }
  /** An operator has given it up. */
  | { readonly _tag: "Discarded" }
  /** It contradicts the group. It serves no client, and keeps its data. */
  | { readonly _tag: "Quarantined"; readonly reason: Reason; readonly isStray: boolean }
  /** It is no member, but its removal is not proven. It serves no client, and keeps its data. */
  | { readonly _tag: "Orphaned"; readonly reason: Reason }

interface Evidence extends Identified, Pick<GroupReport, "intents"> {
  /** The replicas that have no move, and that neither the group nor its identity lists. */
  readonly strays: ReadonlyArray<ReportedReplica>
  /** The highest term in which a member follows a leader; undefined if none does. */
  readonly term: number | undefined
}

export const classifyReplica = (replica: ReportedReplica, evidence: Evidence, cluster: ClusterState): ReplicaState => {
  const { conflicts, identity, intents, strays } = evidence
  const conflict = conflicts.get(replica.name)
  const isStray = strays.includes(replica)
  if (identity?.discarded.includes(replica.name) === true) return { _tag: "Discarded" }
  if (conflict !== undefined) return { _tag: "Quarantined", reason: conflict, isStray }
  if (intents.some(({ name }) => name === replica.name)) return { _tag: "Joining" }
  if (!isStray || identity === undefined) return { _tag: "Member" }
  const reason = reasonToKeep(replica, identity, evidence) ?? reservedAddressOf(replica, cluster)
  return reason === undefined ? { _tag: "Removed" } : { _tag: "Orphaned", reason }
}

export const mayDelete = (state: ReplicaState | undefined): boolean =>
  state?._tag === "Removed" || state?._tag === "Discarded"

/** Defined for a replica that is quarantined or orphaned. */
export const reasonOf = (state: ReplicaState | undefined): Reason | undefined =>
  state !== undefined && "reason" in state ? state.reason : undefined

/** Whether the replica is outside of its group, and stays on its disk until an operator discards it. */
export const isKept = (state: ReplicaState | undefined): boolean =>
  state?._tag === "Orphaned" || (state?._tag === "Quarantined" && state.isStray)

const reasonToKeep = (
  stray: ReportedReplica,
  identity: GroupIdentity,
  { strays, term }: Evidence
): Reason | undefined => {
  const { follows, record } = stray
  const followers = strays.filter((other) => other.follows === follows).map((other) => other.name)
  const hasOwnLeader = follows !== undefined && !identity.members.includes(follows)
  if (hasOwnLeader && keepsMajority(votersKnownTo(stray) ?? [], followers))
    return { _tag: "ownCluster", own: followers, theirs: identity.voters }
  // The members may have been emptied, and have founded the group again under their old names.
  if (term !== undefined && record?.term !== undefined && record.term > term)
    return { _tag: "laterTerm", own: record.term, theirs: term }
  return isRemovalProven(stray, identity) ? undefined : { _tag: "removalUnproven" }
}

const isRemovalProven = (stray: ReportedReplica, { removed, voters }: GroupIdentity): boolean => {
  const { isRetired, name, record: { joined } = {} } = stray
  // A restored image can begin a second branch of the chain. If that branch removes n3 after link 5, but n3 has joined link 7, then n3 has
  // stayed a member of the other branch, and the removal proves nothing.
  if (isRetired || removed.some((one) => one.name === name && one.lastEpoch >= (joined?.epoch ?? 0))) return true
  return joined === undefined && keepsMajority(votersKnownTo(stray) ?? [], voters)
}

/**
 * A move is cancelled if its new replica gets an address that a group still lists. That replica stays, or its host
 * would hand the address out again.
 */
const reservedAddressOf = (stray: ReportedReplica, cluster: ClusterState): Reason | undefined => {
  const by = stray.isRetired && stray.record?.voters === undefined ? groupThatLists(stray, cluster) : undefined
  return by === undefined ? undefined : { _tag: "addressListed", by }
}

/**
 * After a recovery, a replica of an earlier chain must not serve, or pull the survivor back. Its node must have
 * accepted the new chain.
 */
export const mustStop = (
  { isRunning, name, record }: ReportedReplica,
  { conflicts, identity }: Pick<Identified, "conflicts" | "identity">
): boolean => {
  if (!isRunning || record?.isDoubtful !== true) return false
  const isLeftBehind =
    identity?.isRecovered === true &&
    !identity.members.includes(name) &&
    record.identity?.id === identity.id &&
    record.joined?.id !== identity.id
  return isLeftBehind || conflicts.get(name)?._tag === "voided"
}
