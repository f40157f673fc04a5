/** Who leads, and the state of each member's replica. */
import type { ReplicaCopy } from "../../../../EngineReading.ts"
import { isDowngrade } from "../../../core/isDowngrade.ts"
import type { ListedMember, NodeState } from "../../RaftSurvey.ts"
import { isLocalOnly } from "../addresses.ts"
import { type AskedMember, type MemberView, quorumOf } from "./ClusterView.ts"

/** Whether an unreachable member may still be at work. */
const mayTakePart = ({ isHeard, isReachedByPeers, silence }: AskedMember<NodeState>): boolean => {
  if (isHeard === true) return true
  if (silence?.cause === "otherCluster" || silence?.cause === "loading") return false
  return isReachedByPeers ?? (silence?.cause === "login" || silence?.cause === "certificate")
}

/** The leader of the latest term, unless it denies that, or is down. */
export const leaderOf = <State extends NodeState>(members: ReadonlyArray<AskedMember<State>>) =>
  members
    .flatMap(({ answers }) => answers?.last ?? [])
    .toSorted((a, b) => (b.log?.term ?? 0) - (a.log?.term ?? 0))
    .flatMap(({ isConfirmed, leader }) =>
      members.filter((member) => {
        if (member.id !== leader) return false
        return member.answers ? member.answers.last.leader === leader : mayTakePart(member) || isConfirmed === true
      })
    )[0]

/** The ids of the members that a forwarded port, a proxy or a firewall hides. */
export const outOfReach = (
  members: ReadonlyArray<AskedMember<NodeState>>,
  leader: ListedMember | undefined,
  local: string
): ReadonlyArray<string> => {
  const [only, second] = members.flatMap(({ answers }) => answers ?? [])
  if (only?.origin !== local || second !== undefined || leader === undefined || only.last.isConfirmed === false)
    return []
  const own = only.last.members.find(({ id }) => id === only.last.id)?.origin ?? local
  // Such an address fails from here by design, if the member that answers announces the same kind.
  const isByDesign = (origin: string) =>
    [origin, own].every(isLocalOnly) || [origin, own].every((one) => isDowngrade(local, one))
  return members
    .filter(({ isReachedByPeers, movedTo }) => isReachedByPeers === true && movedTo === undefined)
    .filter(
      ({ origin = "", silence }) =>
        ["refused", "timedOut", "nameNotFound"].includes(silence?.cause ?? "") || isByDesign(origin)
    )
    .map(({ id }) => id)
}

const unreachableState = (member: AskedMember<NodeState>, leader: ListedMember | undefined): ReplicaCopy["state"] => {
  // Peers notice a frozen process only after seconds.
  const isFrozen = leader === undefined && member.silence?.cause === "timedOut"
  if (mayTakePart(member) && !isFrozen) return "unknown"
  const isRefusedByPeers = member.silence?.cause === "certificate" && member.silence.isOfPeerPort === true
  return member.movedTo !== undefined || isRefusedByPeers ? "cutOff" : "down"
}

/** Gives each member the state of its replica. `hidden` are the ids from `outOfReach`. */
export const withStates = <State extends NodeState>(
  members: ReadonlyArray<AskedMember<State>>,
  leader: ListedMember | undefined,
  hidden: ReadonlyArray<string>
): ReadonlyArray<MemberView<State>> => {
  // Later answers are compared with the first ones, so steady writes leave no member behind.
  const target = Math.max(0, ...members.map(({ answers }) => answers?.first.log?.committed ?? 0))
  const isConfirmed = members.some(({ answers }) => answers?.last.isConfirmed === true)
  const counted = members.filter((member) => member.isVoter && (member.answers !== undefined || mayTakePart(member)))
  const hidesQuorum = leader !== undefined && isConfirmed && counted.length < quorumOf(members)
  const unanswered = (member: AskedMember<State>): ReplicaCopy["state"] => {
    // A leader has every committed entry, and a follower's linearizable read has passed through it.
    const isProven = members.some(
      ({ answers }) => answers?.last.leader === member.id && answers.last.isConfirmed === true
    )
    if ((isProven || hidden.includes(member.id)) && member.id === leader?.id && member.isReachedByPeers === true)
      return "current"
    // Raft sends entries and asks for votes by address.
    const { leader: followed, log } = member.renamed ?? {}
    if (leader !== undefined && followed === leader.id && (log?.applied ?? -1) >= target) return "current"
    return hidesQuorum ? "unknown" : unreachableState(member, leader)
  }
  const stateOf = (member: AskedMember<State>): ReplicaCopy["state"] => {
    if (member.progress !== undefined) return member.progress === "keepsUp" ? "current" : "behind"
    if (member.answers === undefined) return unanswered(member)
    if (leader === undefined) return "current"
    const { last, millisBetween } = member.answers
    if (last.hidesLeader === true) return "unknown"
    if (last.leader !== leader.id) return "cutOff"
    if (last.log === undefined) return member.id === leader.id ? "current" : "behind"
    if (last.log.applied < target) return "behind"
    if (!isConfirmed || last.isConfirmed !== false) return "current"
    // One read may fail because our own process was slow.
    return millisBetween === undefined ? "behind" : "cutOff"
  }
  return members.map((member) => ({
    ...member,
    state: stateOf(member),
    isOutOfReach: hidden.includes(member.id)
  }))
}
