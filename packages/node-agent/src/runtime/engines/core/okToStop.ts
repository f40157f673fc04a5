/** Whether members may stop now: only if everything stays available, and each remaining copy is caught up. */
import type { EngineMember, EngineReading, ReplicaCopy, ReplicaGroup } from "@coterie/election"

import { groupFindings } from "./groupFindings.ts"
import { groupNames, lossOf, placeOf } from "./survival.ts"

/** The members that an operator wants to stop. */
export interface Selection {
  /** Names or aliases of members. */
  readonly nodes: ReadonlyArray<string>
  readonly hosts: ReadonlyArray<string>
  readonly zones: ReadonlyArray<string>
}

/** The answer. */
export interface StopVerdict {
  readonly isOk: boolean
  /** Why not, one sentence each; empty when the answer is yes. */
  readonly reasons: ReadonlyArray<string>
  /** What clients will notice although the answer is yes. */
  readonly notes: ReadonlyArray<string>
}

/** The names of the selected members, and the entries of the selection that match no member. */
export const selectMembers = (members: ReadonlyArray<EngineMember>, { hosts, nodes, zones }: Selection) => {
  const entries = [
    ...nodes.map((name) => ({
      entry: `node ${name}`,
      matches: members.filter((member) => isCalled(member, name))
    })),
    ...hosts.map((name) => ({
      entry: `host ${name}`,
      matches: members.filter((member) => placeOf("host", member) === name)
    })),
    ...zones.map((name) => ({ entry: `zone ${name}`, matches: members.filter(({ zone }) => zone === name) }))
  ]
  return {
    selected: [...new Set(entries.flatMap(({ matches }) => matches.map(({ name }) => name)))],
    unknown: entries.filter(({ matches }) => matches.length === 0).map(({ entry }) => entry)
  }
}

const isCalled = ({ address, aliases = [], name }: EngineMember, given: string): boolean =>
  [name, address, ...aliases].includes(given)

/** Judges the stop of these members, given by name. */
export const okToStop = (reading: EngineReading, members: ReadonlyArray<string>): StopVerdict => {
  const gone = new Set(members)
  const affected = reading.groups.filter(({ copies }) => copies.some(({ member }) => gone.has(member)))
  const down = new Set(lossOf(reading.groups, []).stopped)
  const stopped = lossOf(affected, members).stopped.filter((group) => !down.has(group))
  const led = affected.filter(
    ({ leader, rule }) => rule !== "vote" && leader !== undefined && gone.has(leader)
  )
  const reasons = [
    ...(stopped.length === 0 ? [] : [`${groupNames(stopped)} would stop`]),
    ...[...groupFindings(reading), ...reading.findings]
      .filter(({ level }) => level === "outage")
      .map(({ summary }) => `there is an outage already: ${summary}`),
    ...laggards(affected, gone)
  ]
  const isOk = reasons.length === 0
  return {
    isOk,
    reasons,
    notes:
      isOk && led.length > 0 ? [`writes to ${groupNames(led)} will pause until another member leads`] : []
  }
}

/** A copy that is down does not remain; `lossOf` has counted without it. */
const complaints: Readonly<
  Partial<Record<ReplicaCopy["state"], (member: string, groups: string) => string>>
> = {
  behind: (member, groups) => `${member} has not caught up with ${groups}`,
  cutOff: (member, groups) => `${member} does not follow the leader of ${groups}`,
  unknown: (member, groups) => `it could not be checked whether ${member} has caught up with ${groups}`
}

const laggards = (groups: ReadonlyArray<ReplicaGroup>, gone: ReadonlySet<string>): ReadonlyArray<string> => {
  const found = groups.flatMap((group) =>
    group.copies
      .filter(({ member }) => !gone.has(member))
      .map(({ member, state }) => ({ group, member, state }))
  )
  return [...Map.groupBy(found, ({ member, state }) => `${state} ${member}`).values()].flatMap((same) => {
    const [first] = same
    const complain = first && complaints[first.state]
    return first && complain ? [complain(first.member, groupNames(same.map(({ group }) => group)))] : []
  })
}
