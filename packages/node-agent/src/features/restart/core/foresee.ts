/** Predicts readings for planning. No command is ever run on the basis of a prediction. */
import type { EngineReading, Finding, ReplicaCopy, ReplicaGroup } from "@coterie/election"

import { survives, votersOf } from "../../../engines/core/survival.ts"
import type { View } from "./RestartRequest.ts"

/**
 * The reading once these members answer and have caught up. A restart is not expected to fix a fault of their data or
 * settings.
 */
export const afterReturn = (reading: EngineReading, names: ReadonlyArray<string>): EngineReading => {
  const caughtUp = (replica: ReplicaCopy): ReplicaCopy =>
    names.includes(replica.member)
      ? { ...replica, state: "current", follows: undefined, unfit: lastingOf(replica) }
      : replica
  const groupAfter = (group: ReplicaGroup): ReplicaGroup => {
    const elected = group.rule === "quorum" ? votersOf(group).find(({ member }) => names.includes(member)) : undefined
    return { ...group, leader: group.leader ?? elected?.member, copies: group.copies.map(caughtUp) }
  }
  const groups = reading.groups.map(groupAfter)
  return {
    ...reading,
    members: reading.members.map((member) =>
      names.includes(member.name) && member.isOutOfReach !== true ? { ...member, silence: undefined } : member
    ),
    groups: !canFailOver(reading.groups) && canFailOver(groups) ? groups.map(withCandidates) : groups,
    findings: reading.findings.filter(
      (finding) => isLasting(finding) || !finding.members.some((name) => names.includes(name))
    )
  }
}

const lastingOf = ({ unfit }: ReplicaCopy) => (unfit?.isTemporary === true ? undefined : unfit)

const canFailOver = (groups: ReadonlyArray<ReplicaGroup>): boolean =>
  groups.every((group) => group.isForFailOver !== true || survives(group, new Set()))

const withCandidates = (group: ReplicaGroup): ReplicaGroup => ({
  ...group,
  copies: group.copies.map((replica) => (replica.rank === undefined ? replica : { ...replica, canLead: true }))
})

/** The best state that waiting could lead to. */
export const atBest = (view: View): View => {
  const reading = afterReturn(
    view.reading,
    view.nodes.map(({ name }) => name)
  )
  return { ...view, reading: { ...reading, findings: reading.findings.filter(isLasting) }, draining: [] }
}

const isLasting = ({ atStop, blocksRejoin, cause, impairs, level, problemAfterMillis }: Finding): boolean =>
  atStop === "unsafe" || atStop === "unsafeAsLeader"
    ? problemAfterMillis === undefined || level !== "note"
    : (impairs === "copy" || blocksRejoin === true) && cause === undefined && problemAfterMillis === undefined
