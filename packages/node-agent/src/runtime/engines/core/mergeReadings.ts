/** Completes a reading with what other agents read: a firewall may let each agent reach only the engine node beside it. */
import type { EngineMember, EngineReading, ReplicaCopy, ReplicaGroup } from "@coterie/election"
import { fewOf, findingKey } from "@coterie/election/rules"

import { advertisedHost, joinHosts } from "../../../engines/core/hosts.ts"
import { titleOf } from "../../../engines/core/leadership.ts"

/**
 * The members that may be unreachable only from here. A member that is loading, or is in another cluster, has
 * responded.
 */
export const unreachedMembers = ({ members }: EngineReading): ReadonlyArray<EngineMember> =>
  members.filter(
    ({ isReachedByPeers, silence }) =>
      silence !== undefined && isReachedByPeers !== false && !["loading", "otherCluster"].includes(silence.cause)
  )

/**
 * `theirs` holds, by member, the reading of the agent beside it. A member that answers there is taken from there, with
 * its replicas and findings.
 */
export const mergeReadings = (own: EngineReading, theirs: ReadonlyMap<string, EngineReading>): EngineReading => {
  const sources = new Map(
    [...theirs].flatMap(([name, reading]) => {
      const member = reading.members.find((one) => one.name === name && one.silence === undefined)
      const groups = new Map(reading.groups.map((group) => [titleOf(group), group]))
      const { findings, unchecked } = reading
      return member === undefined ? [] : [[name, { member, groups, findings, unchecked }] as const]
    })
  )
  if (sources.size === 0) return own
  const elsewhere = [...sources].flatMap(([name, { groups }]) =>
    [...groups.values()].filter(({ copies }) => copies.some(({ member }) => member === name))
  )
  // One reading may have several findings with one key, so each key is taken whole from the first reading that has it.
  const findings = [...sources].reduce((known, [name, source]) => {
    const keys = new Set(known.map(findingKey))
    return known.concat(source.findings.filter((one) => one.members.includes(name) && !keys.has(findingKey(one))))
  }, own.findings)
  // We cannot know what is unread at a member that we don't reach.
  const marked = [...sources.values()].flatMap(({ unchecked }) =>
    unchecked.filter(({ blocks }) => blocks !== undefined)
  )
  return {
    members: joinHosts(own.members.map((member) => withOwnAddresses(sources.get(member.name)?.member, member))),
    groups: firstOfEach([...own.groups, ...elsewhere], titleOf).map((group) =>
      mergeGroup(group, (member) => sources.get(member)?.groups.get(titleOf(group)))
    ),
    findings,
    unchecked: firstOfEach([...own.unchecked, ...marked], (fact) => JSON.stringify(fact))
  }
}

/** An agent resolves its own host's name differently, often to loopback. */
const withOwnAddresses = (theirs: EngineMember | undefined, own: EngineMember): EngineMember => {
  if (theirs === undefined) return own
  const { hostAddresses = [] } = own
  return hostAddresses.length > 0 && advertisedHost(theirs) === advertisedHost(own)
    ? { ...theirs, hostAddresses }
    : theirs
}

const firstOfEach = <A>(all: ReadonlyArray<A>, keyOf: (one: A) => string): ReadonlyArray<A> =>
  [...Map.groupBy(all, keyOf).values()].flatMap((same) => same.slice(0, 1))

const mergeGroup = (own: ReplicaGroup, seenBy: (member: string) => ReplicaGroup | undefined): ReplicaGroup => {
  const leader = own.leader ?? own.copies.map(({ member }) => seenBy(member)?.leader).find((name) => name !== undefined)
  const copies = own.copies.map((ours): ReplicaCopy => {
    const source = seenBy(ours.member) ?? own
    const replica = source.copies.find(({ member }) => member === ours.member) ?? ours
    if (source.leader === leader || replica.state === "down") return replica
    return Object.assign({}, replica, { state: "cutOff" as const, follows: source.leader })
  })
  return { ...own, leader, copies }
}

/** These members run, as their agents say, but nothing else is known about them. */
export const withUncheckedMembers = (reading: EngineReading, names: ReadonlyArray<string>): EngineReading => {
  if (names.length === 0) return reading
  const unknown = (replica: ReplicaCopy): ReplicaCopy =>
    names.includes(replica.member) && replica.state === "down" ? { ...replica, state: "unknown" } : replica
  return {
    ...reading,
    members: reading.members.map((member) =>
      names.includes(member.name) ? { ...member, silence: undefined, isOutOfReach: undefined } : member
    ),
    groups: reading.groups.map((group) => ({ ...group, copies: group.copies.map(unknown) })),
    unchecked: [
      ...reading.unchecked,
      {
        what: `the health of ${fewOf(names)}, which this agent does not reach`,
        needs: "an agent beside each, or a route from here"
      }
    ]
  }
}
