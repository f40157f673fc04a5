/** Decides whether a reading comes from this group, and what it adds to the group's identity. */
import { listed, nodeOfReplica } from "@coterie/election/rules"

import {
  type Confirmed,
  keepsMajority,
  newIdentity,
  nextIdentity,
  type Origin,
  theVoters,
  withoutRemovalOf
} from "../../model/core/identity.ts"
import { beganWithRecovery } from "../../model/core/lifecycle/codec.ts"
import { hasOtherId } from "../../model/core/lifecycle/conflicts.ts"
import { isOutsider } from "../../model/core/lifecycle/endedIds.ts"
import { describeReason } from "../../model/core/lifecycle/Reason.ts"
import { isWithdrawn, type ReportedReplica, votersKnownTo } from "../../model/core/lifecycle/ReplicaState.ts"
import type { GroupIdentity } from "../../model/records.ts"
import { type ClusterState, mayExist, nodeOfMember, responds } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"

/** What counts here of a reading that a majority has confirmed. */
export interface Reading {
  readonly leader?: string | undefined
  readonly members: ReadonlyArray<{
    readonly name: string
    readonly isVoter: boolean
    readonly peerAddress?: string | undefined
  }>
}

/** A learner that has not started has no name of ours yet, and leaves nothing to delete. */
export const confirmedBy = ({ members }: Reading, { nodes }: ClusterState): Confirmed => ({
  voters: members.filter(({ isVoter }) => isVoter).map(({ name }) => name),
  members: members.flatMap(({ isVoter, name }) => (isVoter || nodeOfMember(name, nodes) !== undefined ? [name] : [])),
  addresses: members.flatMap(({ peerAddress }) => peerAddress ?? [])
})

/** The group's identity after the reading, or a sentence that says why the reading does not count. */
export const confirm = (
  reading: Reading,
  group: CoordinatedGroup,
  cluster: ClusterState,
  origin: Origin
): GroupIdentity | string => {
  const { conflicts, identity, latestIdentity, replicas } = group
  const confirmed = { ...confirmedBy(reading, cluster), addresses: addressesIn(reading, group) }
  if (identity === undefined)
    return (
      whyNoFirstId(confirmed, group) ?? whyNoIdYet(confirmed, cluster) ?? newIdentity(confirmed, latestIdentity, origin)
    )
  if (!continues(confirmed, identity, group))
    return `its reading has ${theVoters(confirmed.voters)}, but the group has ${theVoters(identity.voters)}`
  const conflict = conflicts.get(reading.leader ?? "")
  if (conflict !== undefined) return `its leader is quarantined: ${describeReason(reading.leader ?? "", conflict)}`
  // A replica of an earlier id that joins by itself does not become part of this chain.
  const isIntruder = (name: string) =>
    !identity.members.includes(name) && replicas.some((one) => one.name === name && hasOtherId(one, identity))
  const members = confirmed.members.filter((name) => !isIntruder(name))
  return nextIdentity(identity, { ...confirmed, members }, (name) => mayExist(group.group, name, cluster))
}

/** A reading may lack a member's address. The hosts list those of their members, and the chain knows the others. */
const unreadAddresses = (member: string, { identity, replicas }: CoordinatedGroup) =>
  replicas.find(({ name }) => name === member)?.peerAddress ?? identity?.addresses ?? []

const addressesIn = ({ members }: Reading, group: CoordinatedGroup): ReadonlyArray<string> => [
  ...new Set(members.flatMap(({ name, peerAddress }) => peerAddress ?? unreadAddresses(name, group)))
]

/**
 * Some signs of a rival pass with time, although it may hold writes that the group lacks. So the chain takes back the
 * proof of its removal.
 */
export const keepingRivals = (identity: GroupIdentity, { conflicts, replicas }: CoordinatedGroup): GroupIdentity => {
  const views = replicas.flatMap(({ follows, name, view }) =>
    follows !== undefined && identity.members.includes(name) && !conflicts.has(name) ? (view ?? []) : []
  )
  // The group's next elections will reach that term. A view that still lists the replica may merely be old.
  const hasLaterTerm = ({ name, record }: ReportedReplica) =>
    views.length > 0 && views.every(({ term, voters }) => term < (record?.term ?? 0) && !voters.includes(name))
  // Without a record, the conflict would end when the replica stops.
  const isUnrecordedRival = ({ follows, name, record }: ReportedReplica) =>
    record === undefined && conflicts.has(name) && follows !== undefined
  const rivals = replicas.filter((replica) => isUnrecordedRival(replica) || hasLaterTerm(replica))
  return withoutRemovalOf(
    identity,
    rivals.map(({ name }) => name)
  )
}

/** Whether an earlier coordinator has made this first id, and no replica has joined it yet. */
export const isInherited = (
  identity: GroupIdentity,
  { records, registered }: CoordinatedGroup,
  { token = 0 }: ClusterState
): boolean =>
  identity.token < token &&
  registered === undefined &&
  !beganWithRecovery(identity) &&
  !records.some(({ joined }) => joined?.id === identity.id)

/**
 * An inherited id gets this coordinator's token before replicas join it.
 *
 * Say the coordinator with token 1 stored the id X only on n1, and the one with token 2 stored Y only on n2. The third
 * hears n1 and n3, and has them join X. Unless X now has token 3, Y supersedes it when n2 returns. An id that binds is
 * on a majority, so a coordinator that hears a majority renews no other.
 */
export const renewingInherited = (
  identity: GroupIdentity,
  group: CoordinatedGroup,
  cluster: ClusterState
): GroupIdentity =>
  isInherited(identity, group, cluster) && whyNoIdYet(identity, cluster) === undefined
    ? { ...identity, token: cluster.token ?? 0, epoch: identity.epoch + 1 }
    : identity

/** A member's own record also follows the changes that happen while no agent coordinates, one by one. */
const continues = (
  { voters }: Confirmed,
  identity: GroupIdentity,
  { conflicts, replicas }: CoordinatedGroup
): boolean =>
  keepsMajority(identity.voters, voters) ||
  replicas.some(
    ({ name, record }) =>
      record?.joined?.epoch === identity.epoch && !conflicts.has(name) && keepsMajority(record.voters ?? [], voters)
  )

const whyNoFirstId = ({ members, voters }: Confirmed, group: CoordinatedGroup): string | undefined => {
  const { registered, intents, replicas, wanted = 0 } = group
  const found = `it has no id yet, and its reading has ${theVoters(voters)}`
  for (const replica of replicas) {
    const { localState, name } = replica
    if (isWithdrawn(localState) || isOutsider(replica, registered) || intents.some((intent) => intent.name === name))
      continue
    const known = votersKnownTo(replica)
    if (known !== undefined && !keepsMajority(known, voters)) return `${found}, but ${name} lists ${theVoters(known)}`
    // An emptied replica founds a cluster of one long before the real members have opened their data.
    if (known === undefined && !members.includes(name) && 2 * voters.length <= wanted)
      return `${found}, but ${name} may belong to a larger cluster`
  }
  return undefined
}

/**
 * An id binds once a majority of the voters has stored it, or all that are ours. Such nodes may know one that this
 * coordinator has not seen. A new coordinator may not have met every node yet, but a name with our suffix shows that
 * its node exists.
 */
const whyNoIdYet = ({ voters }: Confirmed, { nodes }: ClusterState): string | undefined => {
  const ours = voters.flatMap((name) => nodeOfReplica(name, nodes) ?? [])
  const unheard = ours.filter((id) => !responds(nodes.get(id)) && nodes.get(id)?.isWrittenOff !== true)
  return 2 * unheard.length > voters.length || (ours.length > 0 && unheard.length === ours.length)
    ? `its id is unknown, and no agent responds on ${listed(unheard)}`
    : undefined
}
