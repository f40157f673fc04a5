/** What a replica group needs in order to work, and what becomes of an engine's groups when some members stop. */
import type { EngineMember, EngineReading, ReplicaCopy, ReplicaGroup } from "@coterie/election"
import { fewOf, groupName, quorumSize } from "@coterie/election/rules"

import { advertisedHost } from "./hosts.ts"

/** What the loss of some members would do. */
export interface Loss {
  /** The groups that would not work, including those of `lost`. */
  readonly stopped: ReadonlyArray<ReplicaGroup>
  /** The groups that have no replica on any other member. */
  readonly lost: ReadonlyArray<ReplicaGroup>
}

/** Members that fail together. */
export interface FailureDomain {
  readonly kind: "host" | "zone"
  readonly name: string
  readonly members: ReadonlyArray<string>
}

/**
 * Whether all that is known comes from members that reach no majority. It no longer holds once another agent has read a
 * further member.
 */
export const isPartialView = ({ findings, members }: EngineReading): boolean =>
  findings.some(
    (finding) =>
      finding.impairs === "view" &&
      finding.level !== "note" &&
      members.filter(({ name, silence }) => silence === undefined && finding.members.includes(name)).length <= 1
  )

/** The replicas that vote, or that may be promoted. */
export const votersOf = <Replica extends ReplicaCopy>({
  copies
}: {
  readonly copies: ReadonlyArray<Replica>
}): ReadonlyArray<Replica> => copies.filter(({ canLead }) => canLead)

/** The replicas of all these groups, by the member that holds them. */
export const replicasByMember = <Replica extends ReplicaCopy>(
  groups: ReadonlyArray<{ readonly copies: ReadonlyArray<Replica> }>
): ReadonlyMap<string, ReadonlyArray<Replica>> =>
  Map.groupBy(
    groups.flatMap(({ copies }) => copies),
    ({ member }) => member
  )

/** A vote never has a leader, so it lacks none. */
export const lacksLeader = ({ leader, rule }: ReplicaGroup): boolean => leader === undefined && rule !== "vote"

/** The group as if all its replicas were up and had caught up. */
export const asIfHealthy = (group: ReplicaGroup): ReplicaGroup => ({
  ...group,
  copies: group.copies.map((replica) => ({ ...replica, state: "current" }))
})

/**
 * Whether a replica counts towards a quorum. A replica of unknown state counts while the group has a leader, which
 * proves a majority.
 */
export const takesPart = ({ leader, rule }: ReplicaGroup, { state }: ReplicaCopy): boolean =>
  state === "unknown" ? leader !== undefined || rule === "vote" : state === "current" || state === "behind"

/** The voters that don't count towards the quorum. */
export const absentVoters = (group: ReplicaGroup): ReadonlyArray<string> =>
  votersOf(group).flatMap((replica) => (takesPart(group, replica) ? [] : replica.member))

/** How many voters take part, and how many a quorum needs. */
export const countVoters = (group: ReplicaGroup) => {
  const voters = votersOf(group).length
  return { voters, alive: voters - absentVoters(group).length, needed: quorumSize(voters) }
}

/** False for a group whose voters are not known. */
export const isQuorumLost = (group: ReplicaGroup): boolean => votersOf(group).length > 0 && !survives(group, new Set())

/**
 * Whether the replica leads, or gets its writes from the leader itself. After a planned handover, its source may be the
 * leader.
 */
export const isDirect = ({ leader }: ReplicaGroup, { member, source = leader }: ReplicaCopy): boolean =>
  member === leader || source === leader

/** Whether the group would work without these members, after a failover if it needs one. */
export const survives = (group: ReplicaGroup, gone: ReadonlySet<string>): boolean => {
  const remaining = group.copies.filter((replica) => !gone.has(replica.member) && takesPart(group, replica))
  if (group.rule === "promotion")
    return (
      remaining.filter((replica) => isDirect(group, replica)).length >= (group.copiesMin ?? 1) &&
      remaining.some(({ canLead, member, state }) => member === group.leader || (canLead && state === "current"))
    )
  const needed = Math.max(quorumSize(votersOf(group).length), group.votesMin ?? 0)
  return remaining.filter(({ canLead }) => canLead).length >= needed
}

/** What would stop, and what would be lost, if these members were gone. Groups that have stopped already count too. */
export const lossOf = (groups: ReadonlyArray<ReplicaGroup>, members: ReadonlyArray<string>): Loss => {
  const gone = new Set(members)
  const stopped = groups.filter((group) => group.copies.length > 0 && !survives(group, gone))
  return {
    stopped,
    lost: stopped.filter(({ copies, rule }) => rule !== "vote" && copies.every(({ member }) => gone.has(member)))
  }
}

/** The host or the zone of a member, if it is known. */
export const placeOf = (kind: FailureDomain["kind"], member: EngineMember): string | undefined =>
  kind === "zone" ? member.zone : (member.canonicalHost ?? advertisedHost(member))

/** Every known host, then every known zone, each sorted by name. */
export const failureDomains = ({ members }: Pick<EngineReading, "members">): ReadonlyArray<FailureDomain> =>
  (["host", "zone"] as const).flatMap((kind) =>
    [...Map.groupBy(members, (member) => placeOf(kind, member))]
      .flatMap(([name, within]) =>
        name === undefined ? [] : [{ kind, name, members: within.map((member) => member.name) }]
      )
      .toSorted((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }))
  )

/** An engine may list its groups in another order each time, and a sentence must stay the same. */
const byName = (a: string, b: string): number => a.length - b.length || Number(a > b) - Number(a < b)

/** Such as "the cluster", "streams A, B and C", or "group meta and stream A". */
export const groupNames = (groups: ReadonlyArray<ReplicaGroup>): string => {
  const [only, ...others] = groups
  if (only !== undefined && others.length === 0) return groupName(only)
  return [...Map.groupBy(groups, ({ kind }) => kind)]
    .toSorted(([a], [b]) => byName(a, b))
    .map(
      ([kind, same]) => `${kind}${same.length === 1 ? "" : "s"} ${fewOf(same.map(({ name }) => name).toSorted(byName))}`
    )
    .join(" and ")
}
