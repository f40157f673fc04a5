/** Whether a handover may begin. The executor asks here, and so do the commands that work without agents. */
import type { EngineReading, ReplicaGroup } from "@coterie/election"
import { driverIdOf, possibleSuccessors, settled, whyMayNotLead } from "@coterie/election/rules"

import { isCalled } from "./answerStop.ts"
import type { NamedReading } from "./chooseReadings.ts"
import { handoverOf, unreadFacts } from "./unreadFacts.ts"
import { waiveIgnored } from "./waivers.ts"

/** The members that would not follow the next primary, the present one included. */
export const lostFollowers = ({ findings }: EngineReading, { copies, rule }: ReplicaGroup): ReadonlyArray<string> =>
  findings
    .filter(({ blocksRejoin, level }) => rule === "promotion" && blocksRejoin === true && level !== "note")
    .filter(({ members }) => copies.some(({ member }) => members.includes(member)))
    .map(({ summary }) => summary)

/** A group, and the reading that shows it. */
export interface GroupInReading {
  readonly reading: EngineReading
  readonly group: ReplicaGroup
}

/** Finds a group by its driver's id. Among several engines, that id begins with the engine's name. */
export const findGroup = (engines: ReadonlyArray<NamedReading>, id: string): GroupInReading | undefined => {
  for (const { name, reading } of engines) {
    const group = reading.groups.find((one) => [driverIdOf(one), `${name}/${driverIdOf(one)}`].includes(id))
    if (group !== undefined) return { reading, group }
  }
  return undefined
}

/** The reading's name for a member that an operator or a driver calls by another one. */
export const memberCalled = ({ members }: EngineReading, given: string): string =>
  (members.find(({ name }) => name === given) ?? members.find((member) => isCalled(member, given)))?.name ?? given

/** Who is to lead, and what the check of the handover may leave out. */
export interface Succession {
  readonly to: string
  /** The engine may take any other replica instead, so each of them must be fit. */
  readonly choosesSuccessor?: boolean | undefined
  /** The successor was seen to vote and keep up after the reading was taken, so only its lasting faults count. */
  readonly isCaughtUp?: boolean | undefined
  readonly acceptsUnchecked?: boolean | undefined
  /** The codes of `--ignore`. */
  readonly ignored?: ReadonlyArray<string> | undefined
}

/** `unchecked`: a fact on which the handover depends could not be read. `unfit`: a successor may not lead. */
export interface Objection {
  readonly reason: "unchecked" | "unfit"
  readonly detail: string
}

/** Why the handover must not begin; undefined if it may. */
export const whyNoHandover = (handover: GroupInReading & Succession): Objection | undefined => {
  const { acceptsUnchecked = false, choosesSuccessor = false, isCaughtUp = false } = handover
  const reading = waiveIgnored(handover.reading, handover.ignored)
  const group = isCaughtUp ? settled(handover.group) : handover.group
  const to = memberCalled(reading, handover.to)
  if (group.leader === to) return undefined
  const possible = possibleSuccessors(group)
  const successors = choosesSuccessor ? [to, ...possible] : [to]
  const unread = new Set(successors.flatMap((one) => unreadFacts(reading, handoverOf(group, one))))
  if (unread.size > 0 && !acceptsUnchecked) return { reason: "unchecked", detail: [...unread].join("; ") }
  const [detail] = [
    ...successors
      .filter((one) => !isCaughtUp || possible.includes(one))
      .flatMap((one) => whyMayNotLead(reading, group, one) ?? []),
    ...lostFollowers(reading, group)
  ]
  return detail === undefined ? undefined : { reason: "unfit", detail }
}
