/** One reading for a driver that has several clusters. */
import type { EngineMember, EngineReading } from "../../../EngineReading.ts"

/**
 * Merges readings by group name. Nodes of one name on one host are one member, as they are for `drain`; it is silent if
 * any of them is. A name that is used on several hosts becomes `group/name`.
 */
export const mergeReadings = (readings: ReadonlyMap<string, EngineReading>): EngineReading => {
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
    copies: copies.map(({ follows, member, ...copy }) => ({
      ...copy,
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
