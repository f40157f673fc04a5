/**
 * Whether members may stop now: only if everything stays available, each remaining replica is caught up and can stand
 * in, and the members can come back without harm. `check --without`, `ok-to-stop` and `restart` all ask this function.
 *
 * A member that is down counts as a missing vote, and two members that cannot reach each other count as one. A member
 * that announces a wrong address still votes, but one that clients can reach must keep running. If a member cannot take
 * over from the others, only that member may stop. A member that runs but does not answer in time makes the answer no,
 * unless the other members show that it keeps up. So does an unread fact on which the stop depends, even for the
 * `excused` groups.
 */
import type { EngineReading, Finding, ReplicaGroup } from "@coterie/election"
import { applyRules, possibleSuccessors, resolve, whyMayNotLead } from "@coterie/election/rules"

import { groupOfFinding } from "./groupOfFinding.ts"
import { groupRules } from "./rules/groups.ts"
import { outOfReach } from "./rules/reading.ts"
import { sharedFacts } from "./sharedFacts.ts"
import {
  brokenLinks,
  emptiedReplicas,
  impairedReplicas,
  laggards,
  lastAddresses,
  rejoinFaults,
  stoppages,
  unsafeStops
} from "./stopReasons.ts"
import { groupNames, lossOf, survives } from "./survival.ts"
import { stopOf, unreadFacts } from "./unreadFacts.ts"
import { asReason } from "./waivers.ts"

export interface StopVerdict {
  readonly isOk: boolean
  /** Why not, one sentence each; empty when the answer is yes. */
  readonly reasons: ReadonlyArray<string>
  /** What clients will notice although the answer is yes. */
  readonly notes: ReadonlyArray<string>
}

/**
 * Decides whether the named members may stop together. `excused` lists the groups whose downtime the operator has
 * accepted.
 */
export const okToStop = (
  reading: EngineReading,
  members: ReadonlyArray<string>,
  excused: ReadonlyArray<ReplicaGroup> = []
): StopVerdict => {
  const gone = new Set(members)
  const isAffected = ({ copies }: ReplicaGroup) => copies.some(({ member }) => gone.has(member))
  const affected = reading.groups.filter(isAffected)
  const needed = reading.groups.filter((group) => !excused.includes(group))
  // A vote that only failovers need is no outage when it is lost, so it stays a reason against stopping a voter that runs.
  const lost = lossOf(reading.groups, []).stopped.filter(
    ({ copies, isForFailOver }) =>
      isForFailOver !== true || copies.every(({ member, state }) => !gone.has(member) || state === "down")
  )
  const down = new Set([...lost, ...excused])
  const stopped = lossOf(affected, members).stopped.filter((group) => !down.has(group))
  const led = needed.filter(({ leader, rule }) => rule !== "vote" && leader !== undefined && gone.has(leader))
  // A stop cannot worsen the outage of a Raft group that has no replica on these members.
  const concerned = needed.filter((group) => group.rule !== "quorum" || isAffected(group))
  const isElsewhere = (finding: Finding) => {
    const group = groupOfFinding(finding, reading.groups)
    return group !== undefined && group.copies.length > 0 && !isAffected(group)
  }
  const findings = findingsOf({ ...reading, groups: concerned }).filter(
    (finding) =>
      (finding.level !== "outage" && finding.impairs !== "view") ||
      finding.members.some((member) => gone.has(member)) ||
      !isElsewhere(finding)
  )
  const rejoining = rejoinFaults(reading, affected, gone)
  const outages = resolve(findings.filter(({ atStop }) => atStop !== "safe" && atStop !== "tolerated")).findings.filter(
    (finding) => finding.level === "outage" && !endsByFailOver(finding, led)
  )
  const reasons = [
    ...(stopped.length === 0 ? lastAddresses(reading, gone) : stoppages(reading, stopped, gone)),
    ...findings.filter(({ impairs, level }) => impairs === "view" && level !== "outage").map(({ summary }) => summary),
    ...outages.map((finding) => `there is an outage already: ${asReason(finding)}`),
    ...brokenLinks(
      reading,
      affected.filter((group) => survives(group, gone)),
      gone
    ),
    // Without a leader, nobody knows which replicas lag.
    ...laggards(outages.length === 0 ? affected : affected.filter(({ leader }) => leader !== undefined), gone),
    ...impairedReplicas(reading, affected, gone),
    ...emptiedReplicas(led.filter((group) => survives(group, gone))),
    ...unsafeStops(reading, gone),
    ...rejoining.filter(({ level }) => level !== "note").map((finding) => asReason(finding)),
    ...unreadFacts(reading, stopOf(reading, members))
  ]
  // The reasons above say more about a successor that lags or is faulty.
  if (reasons.length === 0) reasons.push(...unfitSuccessors(reading, led, gone))
  if (reasons.length > 0) return { isOk: false, reasons, notes: [] }
  const pauses = led.length === 0 ? [] : [`writes to ${groupNames(led)} will pause or fail until another member leads`]
  return { isOk: true, reasons, notes: [...pauses, ...rejoining.map(({ summary }) => summary)] }
}

/** The engine chooses the successor of a leader that stops, so each that it may choose must be fit. */
const unfitSuccessors = (
  reading: EngineReading,
  led: ReadonlyArray<ReplicaGroup>,
  gone: ReadonlySet<string>
): ReadonlySet<string> =>
  new Set(
    led.flatMap((group) =>
      possibleSuccessors(group)
        .filter((member) => !gone.has(member))
        .flatMap((member) => whyMayNotLead(reading, group, member) ?? [])
    )
  )

/** With those that the diagnosis leaves out or mutes: what they impair counts all the same. */
export const findingsOf = (reading: EngineReading): ReadonlyArray<Finding> => [
  ...applyRules([...groupRules, outOfReach], sharedFacts(reading)),
  ...reading.findings
]

/** Whether the outage is the fault of one primary that is to stop, such as its full disk. The failover then ends it. */
const endsByFailOver = ({ impairs, members }: Finding, led: ReadonlyArray<ReplicaGroup>): boolean =>
  impairs === "copy" &&
  members.length === 1 &&
  led.some(({ leader, rule }) => rule === "promotion" && leader === members[0])
