/** The intent to remove a member from a group, and the role of each member in that. */
import type { GroupMember, MembersReading, Newcomer, ReplicaMove, ReplicaSet } from "./MembersReading.ts"

/** All that must be stored to remove or replace a member; the rest is read from the engine. */
export interface MemberRemoval {
  /** The member that leaves, resolved to its id once. */
  readonly old: { readonly id: string; readonly name: string }
  /**
   * The member that takes its place. `wasListed`: it was in the group before the operation began, so a cancel leaves it
   * there.
   */
  readonly replacement?: (Newcomer & { readonly wasListed: boolean }) | undefined
  /** The operator says that the old member is gone for good. */
  readonly isDead?: boolean | undefined
  /**
   * The group may end with fewer than three voters, and a dead member's replica sets with fewer replicas than they
   * want.
   */
  readonly allowsFewer?: boolean | undefined
  /** Data that only the dead member held may be lost, and so may writes to a set that the engine cannot move safely. */
  readonly acceptsLoss?: boolean | undefined
  /** The removal goes on although the reading could not check all that it depends on. */
  readonly acceptsUnchecked?: boolean | undefined
  /** Undo what can be undone, and change nothing else: remove a learner that was added, and cancel a stream's move. */
  readonly isCancelled?: boolean | undefined
}

/** The members of a reading by their part in a removal. */
export interface Roles {
  /** Undefined once it is removed. */
  readonly old: GroupMember | undefined
  /** Undefined without a replacement, and until it is listed. */
  readonly newcomer: GroupMember | undefined
  /** All other members. */
  readonly others: ReadonlyArray<GroupMember>
  /** The replica sets of which the old member holds a replica. */
  readonly held: ReadonlyArray<ReplicaSet>
}

/** Finds the members that a removal names. */
export const rolesIn = (reading: MembersReading, removal: MemberRemoval): Roles => {
  const { id } = removal.old
  const rest = reading.members.filter((member) => member.id !== id)
  const newcomer = removal.replacement && findNewcomer({ ...reading, members: rest }, removal.replacement)
  return {
    old: reading.members.find((member) => member.id === id),
    newcomer,
    others: rest.filter((member) => member !== newcomer),
    held: (reading.replicaSets ?? []).filter(({ holders }) => holders.includes(id))
  }
}

/** The roles when a member is added and none leaves. */
export const rolesInAddition = (reading: MembersReading, wanted: Newcomer): Roles => {
  const newcomer = findNewcomer(reading, wanted)
  return { old: undefined, newcomer, others: reading.members.filter((one) => one !== newcomer), held: [] }
}

/** Finds the new member in a reading. A learner has no name until it has started, so its address identifies it. */
export const findNewcomer = (
  { joinsAs, members }: MembersReading,
  { name, peerAddress }: Newcomer
): GroupMember | undefined =>
  members.find((member) => (joinsAs === "learner" ? member.peerAddress === peerAddress : member.name === name))

/**
 * Whether the new member is to take the old one's seat. Where members join as voters, the name is the id: the engine
 * takes an empty node of that name for the old member, and fills it. Removing the old one first would gain nothing, and
 * NATS would ban the name for five minutes.
 */
export const keepsSeat = ({ old, replacement }: MemberRemoval, { joinsAs }: MembersReading): boolean =>
  joinsAs === "voter" && replacement?.name === old.name

/** Says what may be lost with a dead member; undefined when the reading shows that nothing is. */
export const lossWith = (
  { offlineSets, replicaSets, unlisted }: MembersReading,
  { held, old }: Roles
): string | undefined => {
  if (replicaSets === undefined) return undefined
  // Sets of one or two replicas have no quorum without the dead member.
  const known = [...(offlineSets ?? []), ...held.filter((set) => set.copiesWanted <= 2).map(({ name }) => name)]
  const unknown = offlineSets === undefined ? ["any account"] : (unlisted ?? ["other accounts"])
  const parts = [
    ...(known.length === 0 ? [] : [`these streams and consumers: ${known.join(", ")}`]),
    ...(unknown.length === 0
      ? []
      : [`whatever it alone holds of ${unknown.join(", ")}, which cannot be listed while it is down`])
  ]
  return parts.length === 0 ? undefined : `giving up ${old?.name} destroys ${parts.join("; and ")}`
}

/** Where the member's replica of the set can go. */
export const moveOf = ({ candidates, moves }: ReplicaSet, holder: string): ReplicaMove =>
  moves?.get(holder) ?? { targets: candidates, refusals: [], isMisplaced: false, mayLoseWrites: false }

/** Says which moves off a running member may lose acknowledged writes; undefined when none may. */
export const lossByMoves = ({ held, old }: Roles): string | undefined => {
  const risky = held.filter((set) => old?.answers === true && !set.isMoving && moveOf(set, old.id).mayLoseWrites)
  return risky.length === 0
    ? undefined
    : `moving ${someNames(risky.map(({ name }) => name))} can lose acknowledged messages, because NATS before 2.15 cannot safely move a stream with one replica`
}

/**
 * The facts on which the removal depends, and that the reading could not check. A new member's limits are unknown until
 * it runs.
 */
export const uncheckedFor = (
  { replacement }: MemberRemoval,
  { held, newcomer, old }: Roles
): NonNullable<GroupMember["unchecked"]> => {
  if (old === undefined) return []
  if (replacement === undefined || newcomer?.answers === true) return old.unchecked ?? []
  const needs = new Set(held.flatMap((set) => moveOf(set, old.id).newcomerNeeds ?? []))
  return [
    ...(old.unchecked ?? []),
    ...Array.from(needs, (need) => ({
      what: `whether ${replacement.name} has room for the replicas of ${old.name}, which a server of the same size lacks`,
      needs: `${replacement.name} running, with ${need}`
    }))
  ]
}

/** Whether the member counts towards a quorum right now. */
export const isHealthyVoter = ({ answers, isCaughtUp, isVoter }: GroupMember): boolean =>
  isVoter && answers && isCaughtUp

/** The first few names, such as "a, b, c and 4 more". */
export const someNames = (names: ReadonlyArray<string>): string =>
  names.length <= 5 ? names.join(", ") : `${names.slice(0, 5).join(", ")} and ${names.length - 5} more`
