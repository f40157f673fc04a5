/** The names of groups, and what a reading looks like after a handover. */
import type { EngineReading, Finding, ReplicaGroup } from "@coterie/election"

/** Such as "stream ORDERS". It identifies the group in a reading; sentences use `groupName`. */
export const titleOf = ({ kind, name }: ReplicaGroup): string => `${kind} ${name}`

/**
 * The reading as it would be after these handovers. A primary's vote passes to its successor, and a fault of its own no
 * longer fails clients.
 */
export const afterHandOvers = (
  reading: EngineReading,
  moves: ReadonlyArray<{ readonly group: ReplicaGroup; readonly to: string }>
): EngineReading => {
  const leaders = new Map(moves.map(({ group, to }) => [group, to]))
  const heirs = new Map(
    moves.filter(({ group }) => group.rule === "promotion").map(({ group, to }) => [group.leader, to])
  )
  const groupAfter = (group: ReplicaGroup): ReplicaGroup => {
    if (group.rule !== "vote") return leaders.has(group) ? { ...group, leader: leaders.get(group) } : group
    return {
      ...group,
      copies: group.copies.map((replica) => ({ ...replica, member: heirs.get(replica.member) ?? replica.member }))
    }
  }
  const findingAfter = (finding: Finding): Finding => {
    const { impairs, level, members } = finding
    const isOwnFault = level === "outage" && impairs === "copy" && members.length === 1 && heirs.has(members[0])
    return isOwnFault ? { ...finding, level: "problem" } : finding
  }
  return { ...reading, groups: reading.groups.map(groupAfter), findings: reading.findings.map(findingAfter) }
}

/** The members that an engine which chooses by rank would take before this one. */
export const preferredTo = ({ copies, leader }: ReplicaGroup, member: string): ReadonlyArray<string> => {
  const own = copies.find((replica) => replica.member === member)?.rank ?? Infinity
  return copies
    .filter((replica) => replica.member !== leader && replica.canLead && replica.state !== "down")
    .flatMap(({ member: other, rank = Infinity }) => (rank < own ? [other] : []))
}

/** Whether the member has a better rank than every other replica, so that an engine which chooses by rank takes it. */
export const ranksFirst = ({ copies }: ReplicaGroup, member: string): boolean => {
  const own = copies.find((replica) => replica.member === member)?.rank ?? Infinity
  return own < Math.min(...copies.map((replica) => (replica.member === member ? Infinity : (replica.rank ?? Infinity))))
}
