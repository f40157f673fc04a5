/** Whether a replica may lead. Every command and every loop that chooses a leader asks here, with and without agents. */
import type { EngineReading, ReplicaGroup } from "@coterie/election"

import { groupName } from "./survival.ts"
import { handoverOf, unreadFacts } from "./unreadFacts.ts"

/** Why the member may not take the group over now, in a sentence that begins with its name; undefined if it may. */
export const whyMayNotLead = (
  { findings }: Pick<EngineReading, "findings">,
  group: ReplicaGroup,
  member: string
): string | undefined => {
  const [copy, title] = [group.copies.find((one) => one.member === member), groupName(group)]
  const fault = findings.find(({ impairs, members }) => impairs === "copy" && members.includes(member))
  if (copy !== undefined && fault !== undefined) return `${member} cannot stand in: ${fault.summary}`
  if (copy?.unfit !== undefined) return `${member} ${copy.unfit.reason}`
  if (copy?.canLead === false && copy.rank !== undefined)
    return `${member} cannot be promoted in ${title} now; coterie check says why`
  if (copy?.canLead !== true) return `${member} has no replica of ${title} that can lead`
  if (copy.state === "down") return `${member} does not answer`
  return copy.state === "current" ? undefined : `${member} has not caught up with ${title}`
}

/** The group as it will be once each replica that runs has caught up, and every wait has ended. What `whyMayNotLead` then says needs an operator. */
export const settled = (group: ReplicaGroup): ReplicaGroup => ({
  ...group,
  copies: group.copies.map((copy) => ({
    ...copy,
    state: copy.state === "down" ? "down" : "current",
    unfit: copy.unfit?.isTemporary === true ? undefined : copy.unfit
  }))
})

/** The members among which an engine chooses when it replaces the leader by itself. */
export const possibleSuccessors = ({ copies, leader }: ReplicaGroup): ReadonlyArray<string> =>
  copies.flatMap(({ canLead, member, state }) =>
    canLead && state !== "down" && member !== leader ? [member] : []
  )

/** The members that would not follow the next primary, the present one included. */
export const lostFollowers = (
  { findings }: EngineReading,
  { copies, rule }: ReplicaGroup
): ReadonlyArray<string> =>
  findings
    .filter(({ blocksRejoin, level }) => rule === "promotion" && blocksRejoin === true && level !== "note")
    .filter(({ members }) => copies.some(({ member }) => members.includes(member)))
    .map(({ summary }) => summary)

/** A handover that is about to begin. */
interface Handover {
  readonly reading: EngineReading
  readonly group: ReplicaGroup
  readonly to: string
  /** The engine may take any other replica instead, so each of them must be fit. */
  readonly choosesSuccessor?: boolean | undefined
  readonly acceptsUnchecked?: boolean | undefined
}

/** Why the handover must not begin; undefined if it may. */
export const whyNoHandover = (handover: Handover): string | undefined => {
  const { acceptsUnchecked = false, choosesSuccessor = false, group, reading, to } = handover
  const successors = [to, ...(choosesSuccessor ? possibleSuccessors(group) : [])]
  return [
    ...(acceptsUnchecked ? [] : successors).flatMap((one) => unreadFacts(reading, handoverOf(group, one))),
    ...successors.flatMap((one) => whyMayNotLead(reading, group, one) ?? []),
    ...lostFollowers(reading, group)
  ][0]
}
