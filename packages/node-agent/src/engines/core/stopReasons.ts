/** Why members may not stop, one function for each kind of reason. */
import type { EngineMember, EngineReading, Finding, ReplicaCopy, ReplicaGroup } from "@coterie/election"
import { fewOf } from "@coterie/election/rules"

import { absence } from "./absence.ts"
import { asIfHealthy, groupNames, isDirect, survives } from "./survival.ts"
import { asReason } from "./waivers.ts"

/** An engine may promote a replica that lacks writes, or whose state we could not read. */
export const stoppages = (
  reading: EngineReading,
  groups: ReadonlyArray<ReplicaGroup>,
  gone: ReadonlySet<string>
): ReadonlyArray<string> => {
  const byOutcome = Map.groupBy(groups, (group) => {
    const copies = group.copies.map((replica): ReplicaCopy =>
      replica.state === "down" ? replica : { ...replica, state: "current" }
    )
    if (!survives({ ...group, copies }, gone)) return "would stop"
    if (group.rule === "promotion") return "may stop, or lose writes"
    // A replica that is cut off from this leader may follow the next one.
    return gone.has(group.leader ?? "") ? "may stop" : "would stop"
  })
  return [...byOutcome].map(([outcome, same]) => `${groupNames(same)} ${outcome}${whyStopped(reading, same, gone)}`)
}

/** A member still votes while the address that it announces fails, but clients need one that works. */
export const lastAddresses = (
  { findings, groups, members }: EngineReading,
  gone: ReadonlySet<string>
): ReadonlyArray<string> => {
  const isReached = ({ isOutOfReach, name, silence }: EngineMember) =>
    (isOutOfReach === true || (silence?.cause ?? "login") === "login") &&
    !findings.some((finding) => finding.cause !== undefined && finding.members.includes(name))
  const reached = members.filter(isReached).map(({ name }) => name)
  if (reached.length === 0 || !reached.every((name) => gone.has(name))) return []
  if (reached.length < members.length) return [`clients can connect only to ${fewOf(reached)}`]
  // Where all are reached and all stop, the groups say why not. A platform's node may hold no replica at all.
  return groups.length === 0 && members.every(({ node }) => node === undefined)
    ? ["no known member would remain for clients; if there are more, give every member's address"]
    : []
}

/**
 * Such a finding first names the member that lacks links. While another end remains, it does not count towards a
 * majority. The link may still work in one direction, hence "may".
 */
export const brokenLinks = (
  { findings }: EngineReading,
  groups: ReadonlyArray<ReplicaGroup>,
  gone: ReadonlySet<string>
): ReadonlyArray<string> =>
  findings
    .filter(({ impairs }) => impairs === "link")
    .flatMap(({ members: [first = "", ...others], summary }) => {
      const stopped = groups.filter(
        (group) =>
          (others.length === 0 ||
            group.copies.some(
              ({ canLead, member }) =>
                others.includes(member) && !gone.has(member) && (canLead || group.rule !== "quorum")
            )) &&
          !survives(group, new Set([...gone, first]))
      )
      return stopped.length === 0 ? [] : [`${groupNames(stopped)} may stop, because ${summary}`]
    })

/**
 * The replicas on which the group depends. It does not depend on a replica that can never lead, unless writes need that
 * replica, or the group has no other way to replace its primary than an operator who promotes it.
 */
const standIns = ({ copies, copiesMin = 1, leader, rule }: ReplicaGroup): ReadonlyArray<ReplicaCopy> => {
  const able = copies.filter(({ canLead, member, rank }) => canLead || rank !== undefined || member === leader)
  return copiesMin > 1 || (rule === "promotion" && able.length < 2) ? copies : able
}

/**
 * An impaired replica is no substitute for a sound one, and may come to lead. It may stop itself, to be replaced, while
 * a sound replica remains.
 */
export const impairedReplicas = (
  { findings }: EngineReading,
  groups: ReadonlyArray<ReplicaGroup>,
  gone: ReadonlySet<string>
): ReadonlyArray<string> => {
  const relevant = findings.filter(({ impairs }) => impairs === "copy")
  const impaired = new Set(relevant.flatMap(({ members }) => members))
  const needed = new Set(
    groups
      .filter(({ copies, rule }) => {
        const sound = copies.filter(({ member }) => !impaired.has(member))
        return rule !== "vote" && (sound.length === 0 || sound.some(({ member }) => gone.has(member)))
      })
      .flatMap((group) => standIns(group).map(({ member }) => member))
  )
  return relevant.flatMap((finding) => {
    const remaining = finding.members.filter((member) => needed.has(member) && !gone.has(member))
    return remaining.length === 0 ? [] : [`${fewOf(remaining)} cannot stand in: ${asReason(finding)}`]
  })
}

/** Names the members that would have kept these groups going, or else what the groups would lack. */
const whyStopped = (reading: EngineReading, groups: ReadonlyArray<ReplicaGroup>, gone: ReadonlySet<string>): string => {
  const down = groups
    .filter((group) => survives(asIfHealthy(group), gone))
    .flatMap(({ copies, copiesMin = 1 }) =>
      copies.filter(({ canLead, member, state }) => state === "down" && !gone.has(member) && (canLead || copiesMin > 1))
    )
  if (down.length > 0) return `, because ${absence(reading, down)}`
  const needed = Math.min(...groups.map(({ copiesMin = 1 }) => copiesMin))
  const isChained = groups.some((group) => group.copies.some((replica) => !isDirect(group, replica)))
  if (needed > 1)
    return `, because the engine is set to refuse writes with fewer than ${needed} copies${isChained ? ", and the replica of a replica does not count" : ""}`
  if (groups.some((group) => survives(asIfHealthy(group), gone))) return ""
  if (groups.every(({ copies }) => copies.every(({ member }) => gone.has(member))))
    return groups.every(({ rule }) => rule === "vote")
      ? ", because no other member votes"
      : ", because no copy would remain"
  if (groups.every(({ rule }) => rule === "promotion")) return ", because no replica can take over"
  return groups.every(({ rule }) => rule !== "promotion") ? ", because no majority would remain" : ""
}

type Complaints = Readonly<Partial<Record<ReplicaCopy["state"], (member: string, groups: string) => string>>>

/** A replica that is down does not remain; `lossOf` has counted without it. */
const complaints: Complaints = {
  behind: (member, groups) => `${member} has not caught up with ${groups}`,
  cutOff: (member, groups) => `${member} does not follow the leader of ${groups}`,
  unknown: (member, groups) => `it could not be checked whether ${member} has caught up with ${groups}`
}

/** A vote has no leader and no data. */
const voteComplaints: Complaints = {
  ...complaints,
  cutOff: (member, groups) => `${member} is cut off from ${groups}`,
  unknown: (member, groups) => `it could not be checked whether ${member} takes part in ${groups}`
}

/** The remaining replicas that are not caught up. */
export const laggards = (groups: ReadonlyArray<ReplicaGroup>, gone: ReadonlySet<string>): ReadonlyArray<string> => {
  const found = groups.flatMap((group) =>
    standIns(group)
      .filter(({ member }) => !gone.has(member))
      .map(({ member, state }) => ({ group, member, state }))
  )
  return [...Map.groupBy(found, ({ member, state }) => `${state} ${member}`).values()].flatMap((same) => {
    const [first] = same
    const withData = same.filter(({ group }) => group.rule !== "vote")
    const complain = first && (withData.length > 0 ? complaints : voteComplaints)[first.state]
    const named = (withData.length > 0 ? withData : same).map(({ group }) => group)
    return first && complain ? [complain(first.member, groupNames(named))] : []
  })
}

/** A primary that saves nothing may be back before a replica has taken over. Its replicas then copy its empty data set. */
export const emptiedReplicas = (led: ReadonlyArray<ReplicaGroup>): ReadonlyArray<string> =>
  led
    .filter(
      ({ copies, leader, rule }) =>
        rule === "promotion" &&
        copies.some(({ isVolatile, member, state }) => member === leader && isVolatile === true && state !== "down")
    )
    .map(
      (group) =>
        `${group.leader} saves nothing to disk, so it could come back empty and empty the replicas of ${groupNames([group])}; hand over first, as coterie restart does`
    )

/** The findings that make the stop or the next start of one of these members harmful. */
export const unsafeStops = ({ findings, groups }: EngineReading, gone: ReadonlySet<string>): ReadonlyArray<string> => {
  const isUnsafe = ({ atStop }: Finding, member: string) =>
    atStop === "unsafe" || (atStop === "unsafeAsLeader" && groups.some(({ leader }) => leader === member))
  return findings
    .filter((finding) => finding.members.some((member) => gone.has(member) && isUnsafe(finding, member)))
    .map((finding) => asReason(finding, [finding.summary, finding.remedy ?? []].flat().join("; ")))
}

/**
 * The findings about members that would not find together again: a member that stops, or one that would need a new
 * connection to follow.
 */
export const rejoinFaults = (
  { findings, members }: EngineReading,
  groups: ReadonlyArray<ReplicaGroup>,
  gone: ReadonlySet<string>
): EngineReading["findings"] => {
  // A member that is down already has nothing to lose.
  const stopping = new Set(
    members.filter(({ name, silence }) => gone.has(name) && silence === undefined).map(({ name }) => name)
  )
  const reconnecting = groups
    .filter(({ copies, leader = "", rule }) =>
      rule === "promotion"
        ? stopping.has(leader)
        : rule === "quorum" && copies.some(({ member }) => stopping.has(member))
    )
    .flatMap(({ copies }) => copies.map(({ member }) => member))
  const concerned = new Set([...stopping, ...reconnecting])
  return findings.filter(
    (finding) => finding.blocksRejoin === true && finding.members.some((name) => concerned.has(name))
  )
}
