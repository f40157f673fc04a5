/**
 * Computes the next step of a removal from its intent and one fresh reading. There is no other state, so any process
 * can resume after a crash.
 *
 * A dead member is removed first, and a live one last. One change is sent at a time, and its reported outcome is never
 * trusted: the next reading shows what happened.
 */
import { quorumSize } from "../../../core/quorumSize.ts"
import {
  findNewcomer,
  isHealthyVoter,
  keepsSeat,
  type MemberRemoval,
  moveOf,
  type Roles,
  rolesIn
} from "./MemberRemoval.ts"
import type { GroupMember, MemberChange, MembersReading, Newcomer, ReplicaSet } from "./MembersReading.ts"
import { additionBlockers, type Blocker, removalBlockers } from "./removalBlockers.ts"

/** What to do next in a removal, as `nextRemovalStep` returns it. */
export type RemovalStep =
  /** `summary` says what the change does, such as "remove n2". */
  | { readonly _tag: "Change"; readonly change: MemberChange; readonly summary: string }
  /** The operator must start the new member. */
  | { readonly _tag: "Start"; readonly newcomer: Newcomer }
  /** Something that passes by itself, such as "n4 to catch up". */
  | { readonly _tag: "Wait"; readonly waitsFor: string }
  | { readonly _tag: "Blocked"; readonly blockers: ReadonlyArray<Blocker> }
  | { readonly _tag: "Done" }

/** A member that the operator calls dead must also have been unreachable for this long: it may only be restarting. */
const deadAfterMillis = 5000

/** Chooses the next safe step of a removal or a replacement from a fresh reading, or says what blocks it. */
export const nextRemovalStep = (removal: MemberRemoval, reading: MembersReading): RemovalStep => {
  const roles = rolesIn(reading, removal)
  if (removal.isCancelled === true) return undo(removal, reading, roles)
  const blockers = removalBlockers(removal, reading)
  if (blockers.length > 0) return { _tag: "Blocked", blockers }
  const { old } = roles
  if (old?.answers === false && old.silentMillis < deadAfterMillis)
    return wait(`${old.name} to stay unreachable for 5 s`)
  if (removal.replacement !== undefined && keepsSeat(removal, reading)) return refill(removal.replacement, roles)
  if (old?.answers === false) return remove(old)
  return (
    bringIn(removal.replacement, reading, roles.newcomer) ??
    (old && (moveOff(old, reading, roles) ?? leave(old, reading, roles))) ??
    awaitReplicas(reading) ?? { _tag: "Done" }
  )
}

/** The next step of adding a voter while no member leaves. It is `Done` once the new member votes and has caught up. */
export const nextAdditionStep = (newcomer: Newcomer, reading: MembersReading): RemovalStep => {
  const blockers = additionBlockers(newcomer, reading)
  if (blockers.length > 0) return { _tag: "Blocked", blockers }
  return bringIn(newcomer, reading, findNewcomer(reading, newcomer)) ?? { _tag: "Done" }
}

/** An empty node has forgotten what it acknowledged. So it may start only when all other voters and replicas have that. */
const refill = ({ clientAddress, name, peerAddress }: Newcomer, { held, old, others }: Roles): RemovalStep => {
  const isBack = old?.answers === true
  const behind = (isBack ? [old] : others).find((member) => member.isVoter && !member.isCaughtUp)
  if (behind !== undefined) return catchUp(behind)
  const short = held.find((set) =>
    isBack ? !isWhole(set) : set.copiesWanted > 2 && set.goodHolders.length < set.holders.length - 1
  )
  if (short !== undefined) return wait(`all replicas of ${short.name} to catch up`)
  return isBack ? { _tag: "Done" } : { _tag: "Start", newcomer: { name, peerAddress, clientAddress } }
}

const catchUp = ({ entriesBehind, name }: GroupMember): RemovalStep =>
  wait(`${name} to catch up${entriesBehind === undefined ? "" : ` (${entriesBehind} entries behind)`}`)

/** Undefined once the new member is a healthy voter. */
const bringIn = (
  wanted: Newcomer | undefined,
  reading: MembersReading,
  newcomer: GroupMember | undefined
): RemovalStep | undefined => {
  if (wanted === undefined) return undefined
  const { clientAddress, name, peerAddress } = wanted
  const start = { _tag: "Start", newcomer: { name, peerAddress, clientAddress } } as const
  if (newcomer === undefined) {
    return reading.joinsAs === "learner"
      ? change({ _tag: "Admit", newcomer: start.newcomer }, `add ${name} as a learner`)
      : start
  }
  if (!newcomer.answers) {
    return newcomer.isVoter
      ? blocked(`${name} has a vote and does not answer`, "start it, or cancel and decommission it with --dead")
      : start
  }
  if (!newcomer.isVoter && reading.joinsAs === "voter") {
    const remedy = `cancel, decommission ${name}, then start it again as a voter`
    return blocked(`${name} joined without a vote, and the engine cannot promote it`, remedy)
  }
  if (!newcomer.isCaughtUp) return catchUp(newcomer)
  return newcomer.isVoter ? undefined : promote(newcomer, reading)
}

const promote = (learner: GroupMember, { members }: MembersReading): RemovalStep => {
  const voters = members.filter(({ isVoter }) => isVoter)
  return voters.filter(isHealthyVoter).length + 1 >= quorumSize(voters.length + 1)
    ? change({ _tag: "Promote", member: learner.id }, `promote ${learner.name}`)
    : wait("the other voters to catch up")
}

/**
 * Undefined once the member holds nothing. A move drops the old replica without waiting for the new one. So all
 * replicas must be good first, and so must those of the previous move, whose set this member no longer holds.
 */
const moveOff = (
  old: GroupMember,
  { members, replicaSets = [] }: MembersReading,
  { held, newcomer }: Roles
): RemovalStep | undefined => {
  const set = held.find(isWhole) ?? held[0]
  if (set === undefined) return undefined
  const moving = replicaSets.find(({ isMoving }) => isMoving)
  if (moving !== undefined) return wait(`${moving.name} to move`)
  const answering = new Set(members.filter(({ answers }) => answers).map(({ id }) => id))
  const filling = replicaSets.find(
    (other) => !isWhole(other) && other.holders.every((id) => id !== old.id && answering.has(id))
  )
  const { targets } = moveOf(set, old.id)
  const to = targets.find((id) => id === newcomer?.id) ?? targets[0]
  return filling !== undefined || to === undefined || !isWhole(set)
    ? wait(`all replicas of ${(filling ?? set).name} to catch up`)
    : change({ _tag: "Move", set: set.name, from: old.id, to }, `move ${set.name} off ${old.name}`)
}

const isWhole = ({ goodHolders, holders }: ReplicaSet): boolean => goodHolders.length === holders.length

/** Removing a leader costs an election, and in NATS leaves its streams in disorder. */
const leave = (old: GroupMember, reading: MembersReading, { newcomer, others }: Roles): RemovalStep => {
  if (reading.leader !== old.id) return awaitReplicas(reading) ?? remove(old)
  const successor = newcomer ?? others.find(isHealthyVoter)
  return successor === undefined
    ? wait("another voter to catch up")
    : change({ _tag: "TransferLeadership", member: successor.id }, `hand leadership to ${successor.name}`)
}

/** Undefined unless a replica is catching up, or the engine is about to make a missing one. */
const awaitReplicas = ({ members, replicaSets = [] }: MembersReading): RemovalStep | undefined => {
  const answering = new Set(members.filter(({ answers }) => answers).map(({ id }) => id))
  const short = replicaSets.find(({ candidates, copiesWanted, goodHolders, holders }) => {
    const listed = holders.filter((id) => members.some((member) => member.id === id))
    const isFilling = goodHolders.length > 0 && listed.length < copiesWanted && candidates.length > 0
    return (
      isFilling || (goodHolders.length > 0 && goodHolders.length < holders.filter((id) => answering.has(id)).length)
    )
  })
  return short && wait(`all replicas of ${short.name} to catch up`)
}

/** A voter stays: taking its vote away is an operation of its own, with its own check. */
const undo = ({ replacement }: MemberRemoval, { joinsAs }: MembersReading, { held, newcomer }: Roles): RemovalStep => {
  const moving = held.find(({ isMoving }) => isMoving)
  if (moving !== undefined) return change({ _tag: "CancelMove", set: moving.name }, `cancel the move of ${moving.name}`)
  return joinsAs === "learner" && replacement?.wasListed === false && newcomer?.isVoter === false
    ? change({ _tag: "Remove", member: newcomer.id }, `remove the learner ${replacement.name}`)
    : { _tag: "Done" }
}

const remove = ({ id, name }: GroupMember) => change({ _tag: "Remove", member: id }, `remove ${name}`)
const change = (change: MemberChange, summary: string): RemovalStep => ({ _tag: "Change", change, summary })
const wait = (waitsFor: string): RemovalStep => ({ _tag: "Wait", waitsFor })
const blocked = (problem: string, remedy: string): RemovalStep => ({
  _tag: "Blocked",
  blockers: [{ problem, remedy }]
})
