/**
 * Decides whether a replica contradicts its group. Such a replica is `Quarantined`: it is barred from clients and keeps
 * its data. If it is a voter, the group replaces it like a dead one. The coordinator asks anew before each step, so a
 * quarantine ends when its cause does.
 *
 * Say the group has the voters n1, n2 and n3. If n3 restarts with an empty directory and founds a cluster of one, it
 * contradicts the group. If n3 was merely down while the group replaced n2 and n3, its list of voters is only old.
 */
import type { GroupIdentity } from "../../records.ts"
import type { GroupSpec } from "../../RegistryEntry.ts"
import { agree, keepsMajority, mayHaveHad } from "../identity.ts"
import { hasVoterJump } from "./codec.ts"
import { endOf, type Ends, isOutsider } from "./endedIds.ts"
import type { Reason } from "./Reason.ts"
import { isWithdrawn, type ReportedReplica, votersKnownTo } from "./ReplicaState.ts"

interface KnownIds {
  readonly registered: GroupSpec | undefined
  readonly ends: Ends | undefined
}

interface Group extends KnownIds {
  readonly identity: GroupIdentity | undefined
  /** The group's replicas, without those of a foreign id. */
  readonly own: ReadonlyArray<ReportedReplica>
}

export const conflictOf = (replica: ReportedReplica, group: Group): Reason | undefined =>
  foreignIdOf(replica, group) ??
  (group.identity === undefined ? rivalryOf(replica, group.own) : contradictionOf(replica, group.identity))

/** Defined if the id on the replica's data has ended, or is not the one in the registry. */
export const foreignIdOf = (replica: ReportedReplica, { ends, registered }: KnownIds): Reason | undefined => {
  const _tag = endOf(replica, ends) ?? (isOutsider(replica, registered) ? "otherId" : undefined)
  return _tag && { _tag }
}

/** Whether the replica has joined another chain than this one. */
export const hasOtherId = ({ record }: ReportedReplica, { id }: GroupIdentity): boolean =>
  record?.joined !== undefined && record.joined.id !== id

export const contradictionOf = (replica: ReportedReplica, identity: GroupIdentity): Reason | undefined => {
  const { isRunning, localState, record } = replica
  const known = votersKnownTo(replica)
  const theirs = identity.voters
  if (hasOtherId(replica, identity)) return { _tag: "earlierChain", own: known, theirs }
  if (known === undefined || agree(known, identity.voters)) return undefined
  // If the replica has joined this chain, its node would have recorded any jump in its voters.
  const isMerelyOld =
    record?.joined === undefined
      ? (isWithdrawn(localState) && !isRunning) || missedItsRemoval(replica, identity)
      : !hasVoterJump(record)
  return isMerelyOld ? undefined : { _tag: "otherVoters", own: known, theirs }
}

/**
 * A node may be down from before its group gets an id until long after its replica's removal. That replica then has an
 * old list of voters, and no leader.
 */
const missedItsRemoval = (replica: ReportedReplica, identity: GroupIdentity): boolean =>
  identity.removed.some(({ name }) => name === replica.name) &&
  replica.follows === undefined &&
  mayHaveHad(identity, votersKnownTo(replica) ?? [], replica.name)

/**
 * Without an identity, the replicas can only be compared with each other. Of two clusters that contradict each other,
 * the smaller one is quarantined. If they have the same size, each is quarantined if the other has a leader.
 */
const rivalryOf = (replica: ReportedReplica, all: ReadonlyArray<ReportedReplica>): Reason | undefined => {
  const own = votersKnownTo(replica)
  if (own === undefined) return undefined
  // The nodes that know the group's id may all be down.
  if (hasVoterJump(replica.record) && own.length < 3) return { _tag: "shrunk", own }
  for (const other of all) {
    const theirs = votersKnownTo(other)
    if (theirs === undefined || isWithdrawn(other.localState) || keepsMajority(theirs, own)) continue
    if (theirs.length > own.length || (theirs.length === own.length && other.follows !== undefined))
      return { _tag: "rival", own, rival: other.name, theirs }
  }
  return undefined
}
