/** Whether a replica may lead. Every command and every loop that chooses a leader asks here, with and without agents. */
import type { EngineReading, ReplicaGroup } from "../../../EngineReading.ts"
import { groupName } from "./groupNames.ts"

/** Why the member may not take the group over now, in a sentence that begins with its name; undefined if it may. */
export const whyMayNotLead = (
  { findings }: Pick<EngineReading, "findings">,
  group: ReplicaGroup,
  member: string
): string | undefined => {
  const replica = group.copies.find((one) => one.member === member)
  const title = groupName(group)
  const fault = findings.find(({ impairs, members }) => impairs === "copy" && members.includes(member))
  if (replica !== undefined && fault !== undefined) return `${member} cannot stand in: ${fault.summary}`
  if (replica?.unfit !== undefined) return `${member} ${replica.unfit.reason}`
  if (replica?.canLead === false && replica.rank !== undefined)
    return `${member} cannot be promoted in ${title} now; coterie check says why`
  if (replica?.canLead !== true) return `${member} has no replica of ${title} that can lead`
  if (replica.state === "down") return `${member} does not answer`
  return replica.state === "current" ? undefined : `${member} has not caught up with ${title}`
}

/**
 * The group as it will be once each replica that runs has caught up, and every wait has ended. What `whyMayNotLead`
 * then says needs an operator.
 */
export const settled = (group: ReplicaGroup): ReplicaGroup => ({
  ...group,
  copies: group.copies.map((replica) => ({
    ...replica,
    state: replica.state === "down" ? "down" : "current",
    unfit: replica.unfit?.isTemporary === true ? undefined : replica.unfit
  }))
})

/** The members among which an engine chooses when it replaces the leader by itself. */
export const possibleSuccessors = ({ copies, leader }: ReplicaGroup): ReadonlyArray<string> =>
  copies.flatMap(({ canLead, member, state }) => (canLead && state !== "down" && member !== leader ? [member] : []))

/**
 * Why an automatic handover avoids the member, however well it keeps up: it has a lasting fault, or is a last resort
 * beside a voter that fits.
 */
export const whyPassedOver = (
  reading: Pick<EngineReading, "findings">,
  group: ReplicaGroup,
  member: string
): string | undefined => {
  const successors = possibleSuccessors(group)
  if (!successors.includes(member)) return undefined
  const lastResortOf = (name: string) => group.copies.find((one) => one.member === name)?.lastResort
  const fits = (name: string) => lastResortOf(name) === undefined && whyMayNotLead(reading, group, name) === undefined
  const isAvoided = lastResortOf(member) !== undefined && successors.some(fits)
  return whyMayNotLead(reading, settled(group), member) ?? (isAvoided ? `${member} ${lastResortOf(member)}` : undefined)
}
