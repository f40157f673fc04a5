/** Where the primary should be, in a group whose engine chooses the successor by rank. */
import type { EngineReading, ReplicaCopy, ReplicaGroup } from "@coterie/election"
import { listed, whyMayNotLead } from "@coterie/election/rules"

import type { PendingFailover, PrimaryGroup } from "../../../../engines/EnginePrimaries.ts"
import type { LeaderChange } from "../../../groups/history/LeaderChange.ts"

/** A handover that would bring the primary to a better server. */
export interface Preference {
  readonly group: ReplicaGroup
  readonly to: string
  readonly reason: string
}

/** The replicas that the engine would choose among now: those of the best rank. */
export const successorsIn = ({ copies, leader }: ReplicaGroup): ReadonlyArray<ReplicaCopy> => {
  const fit = copies.filter(({ canLead, member, state }) => member !== leader && canLead && state === "current")
  const best = Math.min(...fit.map(({ rank = Infinity }) => rank))
  return fit.filter(({ rank = Infinity }) => rank === best)
}

/** The group's servers. The engine chooses the successor, so a replica that it would pass over is unfit. */
export const rolesIn = (
  reading: EngineReading,
  group: ReplicaGroup
): Pick<PrimaryGroup, "name" | "primary" | "replicas" | "term"> => {
  const { copies, leader, name, term } = group
  const serverOf = (member: string) => reading.members.find((one) => one.name === member) ?? { name: member }
  const successors = successorsIn(group).map(({ member }) => member)
  const unfitOf = (member: string) =>
    whyMayNotLead(reading, group, member) ??
    (successors.includes(member)
      ? undefined
      : `${member} is not the engine's choice; the engine would promote ${listed(successors, "or")}, by the best priority among the replicas that are in sync`)
  return {
    name,
    term,
    primary: leader === undefined ? undefined : serverOf(leader),
    replicas: copies
      .filter(({ member }) => member !== leader)
      .map(({ member }) => Object.assign({ unfit: unfitOf(member) }, serverOf(member)))
  }
}

/** Only a strictly better rank counts. A primary whose rank is not known stays. */
export const preferenceIn = (group: ReplicaGroup): Preference | undefined => {
  const primary = group.copies.find(({ member, state }) => member === group.leader && state === "current")
  const successors = successorsIn(group)
  const [best] = successors
  if (primary?.rank === undefined || best?.rank === undefined || best.rank >= primary.rank) return undefined
  const names = listed(successors.map(({ member }) => member))
  const reason = `${names} ${successors.length === 1 ? "has" : "have"} a better priority`
  return { group, to: best.member, reason }
}

interface Circumstances {
  readonly reading: EngineReading
  readonly history: ReadonlyArray<LeaderChange>
  /** For how long the replica has been in sync, in ms. */
  readonly currentFor: (member: string) => number
  readonly cooldownMillis: number
}

/** Says why the agents leave this primary where it is for now, or returns `undefined`. */
export const objectionTo = ({ group, reason }: Preference, known: Circumstances): string | undefined => {
  const last = known.history.findLast((change) => change.group === group.name)
  if (last?.cause?.kind === "locality" && last.cause.reason === reason && last.to === group.leader)
    return `the engine chose ${last.to} when the agents last tried, so they don't try again`
  const problem = known.reading.findings.find(
    ({ blocksRejoin, level, members }) =>
      (level !== "note" || blocksRejoin === true) && group.copies.some(({ member }) => members.includes(member))
  )
  if (problem !== undefined) return problem.summary
  const recent = successorsIn(group).find(({ member }) => known.currentFor(member) < known.cooldownMillis)
  return recent && `${recent.member} has not been in sync for as long as primaries.cooldown`
}

/** Says why the group's primary is where it is. */
export const explainPrimary = ({ name, primary }: PrimaryGroup, pending: ReadonlyArray<PendingFailover>): string => {
  const state = `${primary?.name ?? "no server"} is the primary of ${name}`
  const wanted = pending.find(({ group }) => group.name === name)
  if (wanted === undefined) return `${state}, and no replica that could take over is known to have a better priority`
  const outlook =
    wanted.waitsFor === undefined ? "the agents are about to hand over" : `it stays for now: ${wanted.waitsFor}`
  return `${state}, but ${wanted.reason}; ${outlook}`
}
