/**
 * Decides what an inspection shows about a group's data. Only physical evidence sets a mark, and only a mark starts a
 * repair.
 *
 * A comparison shows that replicas differ, but not which of them is right. Say a table has `id DEFAULT (random())`, and
 * a client deletes a row by the id that it has read from the leader n1. Only n1 deletes that row, so it now differs
 * from the majority, although it alone has what the client was told. Or n2 and n3 have both dropped a row: they agree,
 * and a second insert of that row fails only on n1. Rebuilding n1 would lose acknowledged writes in both cases.
 *
 * So a broken page marks its replica, if another replica has passed the same check; `watchDamage.ts` adds what the host
 * has seen of a full disk. Differences and failed writes become lasting findings. They hold back the steps that would
 * spread one side, until an operator chooses a side. A finding ends when all undamaged voters agree: while n1 is down,
 * n2 and n3 prove nothing by agreeing. But a comparison that outvotes one side ends the findings of the majority. No
 * comparison ends a mark.
 */
import type { EngineReading, Finding } from "@coterie/election"

import { keepsMajority } from "../../model/core/identity.ts"
import { type MarkKind, markKinds, markOf, type Marks } from "../../model/core/marks.ts"
import type { Named } from "../../model/core/Named.ts"

/** The members with broken pages. A fault that all replicas share singles out none, since a rebuild would only copy it. */
export const corruptIn = ({ findings }: EngineReading): ReadonlyArray<string> =>
  findings.flatMap(({ evidence, members }) =>
    evidence?.kind === "corrupt" && evidence.witnesses.length > 0 ? members : []
  )

export const isCorruptEverywhere = ({ findings }: EngineReading): boolean =>
  findings.some(
    ({ evidence, members }) => evidence?.kind === "corrupt" && evidence.witnesses.length === 0 && members.length > 1
  )

/** No replica's computed values are more right than another's, so the engine's rules tolerate such a difference. */
export const isDrift = ({ atStop, evidence }: Finding): boolean => evidence !== undefined && atStop === "tolerated"

/**
 * Whether the finding has a known cause that says nothing new. A difference from a damaged replica is one. So are
 * failed writes where values drift: a statement that names a row by its random id can break a constraint only on the
 * replica that has this id. Then only a comparison counts.
 */
export const isExplained = (finding: Finding, has: (kind: MarkKind, name: string) => boolean): boolean => {
  const { evidence, members } = finding
  if (evidence === undefined) return false
  const areMarked = (names: ReadonlyArray<string>) => names.length > 0 && names.every((name) => has("damaged", name))
  return (
    areMarked(members) ||
    (evidence.kind !== "corrupt" && areMarked(evidence.witnesses)) ||
    (evidence.kind === "failedWrites" && !isDrift(finding) && members.some((name) => has("drifts", name)))
  )
}

/** Says for a member of the reading whether it is damaged, or whether its group drifts. */
export const knownIn = ({ findings, groups }: EngineReading, marks: Marks) => {
  const drifting = new Set(findings.filter(isDrift).flatMap(({ members }) => members))
  return (kind: MarkKind, name: string): boolean => {
    const { copies = [], name: group = "" } =
      groups.find((one) => one.copies.some(({ member }) => member === name)) ?? {}
    return kind === "drifts"
      ? copies.some(({ member }) => drifting.has(member) || markOf(marks, { group, name: member }, kind) !== undefined)
      : markOf(marks, { group, name }, kind) !== undefined
  }
}

/** One group in an inspection, without its damaged replicas. */
const sceneOf = (reading: EngineReading, group: string, marks: Marks) => {
  const isMarked = (name: string) => markOf(marks, { group, name }) !== undefined
  const all = reading.groups.find(({ name }) => name === group)?.copies ?? []
  const copies = all.filter(({ member }) => !isMarked(member))
  return {
    copies,
    voters: copies.flatMap(({ canLead, member }) => (canLead ? member : [])),
    findings: reading.findings.filter((one) => one.evidence !== undefined && !isExplained(one, knownIn(reading, marks)))
  }
}

/** Whether every voter was compared, as far as the engine can compare at all. */
export const isComplete = (reading: EngineReading, group: string, marks: Marks): boolean => {
  const { copies, voters } = sceneOf(reading, group, marks)
  return (
    voters.length > 0 &&
    copies.every(({ canLead, state }) => !canLead || state === "current") &&
    reading.unchecked.every(({ isLimit = false, missesComparison = !isLimit }) => !missesComparison)
  )
}

/** Whether every voter was compared, and all agree. */
export const isClean = (reading: EngineReading, group: string, marks: Marks): boolean =>
  isComplete(reading, group, marks) && sceneOf(reading, group, marks).findings.every(isDrift)

/** Whether the replica differs, and a majority of the voters does not. */
export const isOutvoted = ({ group, name }: Named, voters: ReadonlyArray<string>, marks: Marks): boolean => {
  const differs = (member: string) => markOf(marks, { group, name: member }, "differs") !== undefined
  return (
    differs(name) &&
    keepsMajority(
      voters,
      voters.filter((voter) => !differs(voter))
    )
  )
}

export interface FindingChange extends Named {
  readonly kind: MarkKind
  readonly isSet: boolean
  readonly reason?: string | undefined
}

/** The reason of a finding that a comparison has ended, and not an operator. */
export const agreed = "a later comparison agreed"

/** A summary names a tenant's tables, and every agent stores it, so its length is bounded. */
const asReason = (text: string): string => text.slice(0, 400)

/** The lasting findings that an inspection of one group begins or ends. */
export const findingChanges = (reading: EngineReading, group: string, marks: Marks): ReadonlyArray<FindingChange> => {
  const { copies, findings, voters } = sceneOf(reading, group, marks)
  const openOf = (name: string, kind: MarkKind) => markOf(marks, { group, name }, kind)
  const begin = (names: ReadonlyArray<string>, kind: MarkKind, { summary }: Finding) =>
    names.flatMap((name) => (openOf(name, kind) ? [] : { group, name, kind, isSet: true, reason: asReason(summary) }))
  const end = (names: ReadonlyArray<string>, kinds: ReadonlyArray<MarkKind>) =>
    names.flatMap((name) =>
      kinds.flatMap((kind) => (openOf(name, kind) ? { group, name, kind, isSet: false, reason: agreed } : []))
    )
  const changes = findings.flatMap((finding): ReadonlyArray<FindingChange> => {
    const { evidence: { kind, witnesses = [] } = {}, members } = finding
    if (kind === "corrupt") return []
    if (isDrift(finding)) return voters.some((name) => openOf(name, "drifts")) ? [] : begin(members, "drifts", finding)
    if (kind === "failedWrites" || !members.some((name) => voters.includes(name)))
      return begin(members, "differs", finding)
    const isDecided = keepsMajority(voters, witnesses)
    if (isDecided)
      return [...begin(members, "differs", finding), ...(findings.length === 1 ? end(witnesses, ["differs"]) : [])]
    // Without a majority, each side is in doubt, unless an earlier comparison had one.
    const sides = [...members, ...witnesses.filter((name) => voters.includes(name))]
    return voters.some((name) => openOf(name, "differs")) ? [] : begin(sides, "differs", finding)
  })
  if (!isClean(reading, group, marks)) return changes
  const compared = copies.flatMap(({ member, state }) => (state === "current" ? member : []))
  const ended = markKinds.filter((kind) => kind !== "damaged" && (kind !== "drifts" || findings.length === 0))
  return [...changes, ...end(compared, ended)]
}
