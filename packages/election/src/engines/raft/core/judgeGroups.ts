/** Turns the surveys of a driver's clusters into a reading. */
import type { EngineMember, EngineReading } from "../../../EngineReading.ts"
import { applyRules } from "../../diagnosis/core/rule.ts"
import { unreadable } from "./rules/unreadable.ts"

/** The survey of one cluster, or why there is none. */
export interface GroupSurvey<Survey> {
  readonly group: string
  readonly survey?: Survey
  readonly failure?: string
}

export interface RaftJudge<Survey> {
  /** The prefix of its codes. */
  readonly name: string
  readonly judge: (group: string, survey: Survey) => EngineReading
}

/** The reading of one cluster. */
export const judgeGroup = <Survey>(
  { judge, name }: RaftJudge<Survey>,
  { failure = "no answer", group, survey }: GroupSurvey<Survey>
): EngineReading => (survey === undefined ? unreadableReading(name, failure) : judge(group, survey))

/** Combines the readings of all clusters, which are keyed by group name. */
export const joinGroups = (readings: ReadonlyMap<string, EngineReading>): EngineReading => {
  const [only] = readings.values()
  return only !== undefined && readings.size === 1 ? only : mergeReadings(readings)
}

const unreadableReading = (engine: string, why: string): EngineReading => ({
  members: [],
  groups: [],
  unchecked: [],
  findings: applyRules([unreadable(engine)], why)
})

/**
 * Merges the readings of several clusters. Nodes with the same name on the same host become one member, as they do for
 * `drain`. That member is unreachable if any of its nodes is. A name that is used on several hosts becomes
 * `group/name`.
 */
const mergeReadings = (readings: ReadonlyMap<string, EngineReading>): EngineReading => {
  const byName = Map.groupBy(
    [...readings.values()].flatMap(({ members }) => members),
    ({ name }) => name
  )
  const ambiguous = new Set(
    [...byName].filter(([, same]) => new Set(same.map(({ host }) => host)).size > 1).map(([name]) => name)
  )
  const all = [...readings].map(([group, reading]) =>
    qualified(reading, group, (name) => (ambiguous.has(name) ? `${group}/${name}` : name))
  )
  const members = Map.groupBy(
    all.flatMap((reading) => reading.members),
    ({ name }) => name
  )
  const unchecked = new Map(all.flatMap((reading) => reading.unchecked).map((entry) => [entry.what, entry]))
  return {
    members: [...members.values()].flatMap(worstOf),
    groups: all.flatMap(({ groups }) => groups),
    findings: all.flatMap(({ findings }) => findings),
    unchecked: [...unchecked.values()]
  }
}

const worstOf = (same: ReadonlyArray<EngineMember>): ReadonlyArray<EngineMember> =>
  same.toSorted((a, b) => Number(b.silence !== undefined) - Number(a.silence !== undefined)).slice(0, 1)

const qualified = (reading: EngineReading, group: string, rename: (name: string) => string): EngineReading => ({
  members: reading.members.map(({ aliases = [], name, ...member }) => ({
    ...member,
    name: rename(name),
    aliases: rename(name) === name ? aliases : [name, ...aliases]
  })),
  groups: reading.groups.map(({ copies, leader, ...rest }) => ({
    ...rest,
    leader: leader === undefined ? undefined : rename(leader),
    copies: copies.map(({ follows, member, ...replica }) => ({
      ...replica,
      member: rename(member),
      follows: follows === undefined ? undefined : rename(follows)
    }))
  })),
  findings: reading.findings.map(({ members, summary, ...finding }) => ({
    ...finding,
    members: members.map(rename),
    // One member can have the same finding in several groups.
    subject: finding.subject === undefined ? `group ${group}` : `group ${group}: ${finding.subject}`,
    summary: `group ${group}: ${summary}`
  })),
  unchecked: reading.unchecked
})
