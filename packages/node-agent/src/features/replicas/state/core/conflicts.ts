import { listed } from "@coterie/election/rules"

import { agree, keepsMajority, mayHaveHad, theVoters } from "../../model/core/identity.ts"
import type { GroupIdentity } from "../../model/records.ts"
/** Decides which replicas belong to a group's identity, and whose removal is proven. Every other replica is left alone, and keeps its data. */
import { type ReportedReplica, votersKnownTo } from "./ClusterState.ts"

export const hasOtherId = ({ record }: ReportedReplica, { id }: GroupIdentity): boolean =>
  record?.joined !== undefined && record.joined.id !== id

/** How the replica contradicts the identity, in a sentence that names both sides. */
export const contradictionOf = (replica: ReportedReplica, identity: GroupIdentity): string | undefined => {
  const { isRetired, name, record } = replica
  const known = votersKnownTo(replica)
  const ours = `the group has ${theVoters(identity.voters)}`
  if (hasOtherId(replica, identity)) {
    const theirs = known === undefined ? "" : ` with ${theVoters(known)}`
    return `${name} belongs to an earlier group of this name${theirs}, and ${ours}`
  }
  if (known === undefined || agree(known, identity.voters)) return undefined
  // A replica that was merely away has an old list, which its record vouches for.
  const isMerelyOld =
    record?.joined === undefined
      ? (isRetired && !replica.isRunning) || missedItsRemoval(replica, identity)
      : record.hasJumped !== true
  return isMerelyOld ? undefined : `${name} lists ${theVoters(known)}, but ${ours}`
}

/** A node may be away from before its group gets an id until long after its replica's removal. That replica has an old list, and no leader. */
const missedItsRemoval = (replica: ReportedReplica, identity: GroupIdentity): boolean =>
  identity.removed.some(({ name }) => name === replica.name) &&
  replica.follows === undefined &&
  mayHaveHad(identity, votersKnownTo(replica) ?? [], replica.name)

/** For a group that has no identity yet. Of two clusters that contradict each other, the smaller one or the one without a leader is in doubt. */
export const rivalryOf = (
  replica: ReportedReplica,
  all: ReadonlyArray<ReportedReplica>
): string | undefined => {
  const own = votersKnownTo(replica)
  if (own === undefined) return undefined
  // The nodes that know the group's id may all be down.
  if (replica.record?.hasJumped === true && own.length < 3)
    return `${replica.name} lists ${theVoters(own)}, but it has been in a larger cluster`
  for (const other of all) {
    const theirs = votersKnownTo(other)
    if (theirs === undefined || other.isRetired || keepsMajority(theirs, own)) continue
    if (theirs.length > own.length || (theirs.length === own.length && other.follows !== undefined))
      return `${replica.name} lists ${theVoters(own)}, but ${other.name} lists ${theVoters(theirs)}`
  }
  return undefined
}

/** What a stray is compared with. */
export interface Evidence {
  readonly identity: GroupIdentity
  readonly strays: ReadonlyArray<ReportedReplica>
  /** The highest term in which a member follows a leader; undefined if none does. */
  readonly term: number | undefined
}

/** Why a replica that is no member and does not contradict the identity must still keep its data; undefined if its removal is proven. */
export const missingProofOf = (
  stray: ReportedReplica,
  { identity, strays, term }: Evidence
): string | undefined => {
  const { follows, name, record } = stray
  const known = votersKnownTo(stray)
  const followers = strays.filter((other) => other.follows === follows).map((other) => other.name)
  if (follows !== undefined && !identity.members.includes(follows) && keepsMajority(known ?? [], followers))
    return `${listed(followers)} run a cluster of their own, but the group has ${theVoters(identity.voters)}`
  // The members may have been emptied, and have founded the group again under their old names.
  if (term !== undefined && (record?.term ?? 0) > term)
    return `${name} has followed a leader in term ${record?.term}, but the group is only in term ${term}`
  return isRemoved(stray, identity)
    ? undefined
    : `${name} is no member, but nothing shows that this group has removed it`
}

/** A replica whose record is later than the removal has stayed a member of another branch of the chain, which a restored image can begin. */
const isRemoved = (stray: ReportedReplica, { removed, voters }: GroupIdentity): boolean => {
  const { isRetired, name, record: { joined } = {} } = stray
  if (isRetired || removed.some((one) => one.name === name && one.lastEpoch >= (joined?.epoch ?? 0)))
    return true
  return joined === undefined && keepsMajority(votersKnownTo(stray) ?? [], voters)
}
