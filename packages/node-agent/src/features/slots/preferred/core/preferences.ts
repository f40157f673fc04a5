/** Where the primary should be, in a group whose engine chooses the successor by rank. */
import type { EngineReading, ReplicaCopy, ReplicaGroup } from "@coterie/election"
import { listed } from "@coterie/election/rules"

import type { LeaderChange } from "../../../groups/history/LeaderChange.ts"

/** A handover that would bring the primary to a better server. */
export interface Preference {
  readonly group: ReplicaGroup
  readonly from: string
  readonly to: string
  readonly reason: string
}

/** The copies that the engine would choose among now: those of the best rank. */
export const successorsIn = ({ copies, leader }: ReplicaGroup): ReadonlyArray<ReplicaCopy> => {
  const fit = copies.filter(
    ({ canLead, member, state }) => member !== leader && canLead && state === "current"
  )
  const best = Math.min(...fit.map(({ rank = Infinity }) => rank))
  return fit.filter(({ rank = Infinity }) => rank === best)
}

/** Only a strictly better rank counts. A primary whose rank is not known stays. */
export const preferenceIn = (group: ReplicaGroup): Preference | undefined => {
  const primary = group.copies.find(({ member, state }) => member === group.leader && state === "current")
  const successors = successorsIn(group)
  const [best] = successors
  if (primary?.rank === undefined || best?.rank === undefined || best.rank >= primary.rank) return undefined
  const names = listed(successors.map(({ member }) => member))
  const reason = `${names} ${successors.length === 1 ? "has" : "have"} a better priority`
  return { group, from: primary.member, to: best.member, reason }
}

/** What is known beside the group. */
export interface Circumstances {
  readonly reading: EngineReading
  readonly history: ReadonlyArray<LeaderChange>
  /** For how long the member's copy has been current, in ms. */
  readonly currentFor: (member: string) => number
  readonly cooldownMillis: number
}

/** Why the agents leave this primary where it is for now; undefined if nothing speaks against the handover. */
export const objectionTo = ({ group, reason }: Preference, known: Circumstances): string | undefined => {
  const last = known.history.findLast((change) => change.group === group.name)
  if (last?.cause?.kind === "locality" && last.cause.reason === reason && last.to === group.leader)
    return `the engine chose ${last.to} when the agents last tried, so they don't try again`
  const problem = known.reading.findings.find(
    ({ blocksRejoin, level, members }) =>
      (level !== "note" || blocksRejoin === true) &&
      group.copies.some(({ member }) => members.includes(member))
  )
  if (problem !== undefined) return problem.summary
  const recent = successorsIn(group).find(({ member }) => known.currentFor(member) < known.cooldownMillis)
  return recent && `${recent.member} has not been in sync for as long as primaries.cooldown`
}
