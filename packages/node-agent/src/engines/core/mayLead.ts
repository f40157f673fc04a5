/** What a handover needs beyond a successor that may lead. */
import type { EngineReading, ReplicaGroup } from "@coterie/election"
import { possibleSuccessors, whyMayNotLead } from "@coterie/election/rules"

import { handoverOf, unreadFacts } from "./unreadFacts.ts"

/** The members that would not follow the next primary, the present one included. */
export const lostFollowers = ({ findings }: EngineReading, { copies, rule }: ReplicaGroup): ReadonlyArray<string> =>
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
