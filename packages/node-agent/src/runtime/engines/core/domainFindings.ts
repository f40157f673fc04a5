/** Hosts and zones whose loss would stop the engine, or part of it. That is a problem if the engine's own members could be arranged better. */
import type { EngineReading, Finding, ReplicaGroup } from "@coterie/election"

import {
  type FailureDomain,
  failureDomains,
  groupNames,
  isPartialView,
  lossOf,
  majorityOf,
  placeOf,
  votersOf
} from "./survival.ts"

/** An engine's way to make these groups survive the loss of the domain; undefined if it knows none. */
export type Rearrange = (
  reading: EngineReading,
  groups: ReadonlyArray<ReplicaGroup>,
  domain: FailureDomain
) => Pick<Finding, "command" | "remedy"> | undefined

/** At most two findings for each host and zone. They judge the layout, as if every copy were up. */
export const domainFindings = (reading: EngineReading, rearrange?: Rearrange): ReadonlyArray<Finding> => {
  if (isPartialView(reading)) return []
  const groups = reading.groups.map(asIfHealthy)
  // A zone with the members of one host would only repeat that host's finding.
  const domains = failureDomains(reading).filter(
    (domain, index, all) => all.findIndex(({ members }) => members.join() === domain.members.join()) === index
  )
  return domains.flatMap((domain) => {
    const { lost, stopped } = lossOf(groups, domain.members)
    const canImprove = improvable(reading, domain.kind)
    const findingOf = ([isAvoidable, exposed]: readonly [boolean, ReadonlyArray<ReplicaGroup>]): Finding => {
      const about = { members: domain.members, summary: describeLoss(reading, domain, exposed, lost) }
      if (!isAvoidable) return { ...about, code: `${domain.kind}.singlePointOfFailure`, level: "note" }
      const advice = rearrange?.(reading, exposed, domain) ?? {
        remedy: `move a copy to a member in another ${domain.kind}`
      }
      return { ...about, code: `${domain.kind}.badLayout`, level: "problem", ...advice }
    }
    return [...Map.groupBy(stopped, canImprove)].map(findingOf)
  })
}

const asIfHealthy = (group: ReplicaGroup): ReplicaGroup => ({
  ...group,
  copies: group.copies.map((copy) => ({ ...copy, state: "current" }))
})

const describeLoss = (
  { members }: EngineReading,
  { kind, name, members: within }: FailureDomain,
  exposed: ReadonlyArray<ReplicaGroup>,
  lost: ReadonlyArray<ReplicaGroup>
): string => {
  if (within.length === members.length)
    return `${members.length === 1 ? "the only member is" : "all members are"} ${kind === "host" ? "on" : "in"} ${kind} ${name}, so its loss stops everything`
  const isLost = new Set(lost)
  const [gone, halted] = [
    exposed.filter((group) => isLost.has(group)),
    exposed.filter((group) => !isLost.has(group))
  ]
  const effects = [
    ...(gone.length === 0 ? [] : [`lose every copy of ${groupNames(gone)}`]),
    ...(halted.length === 0 ? [] : [`stop ${groupNames(halted)}`])
  ]
  return `the loss of ${kind} ${name} would ${effects.join(", and ")}`
}

/** Whether a group's candidates allow a layout, with as many copies as it has now, that survives the loss of any one host or zone. */
const improvable = ({ groups, members }: EngineReading, kind: FailureDomain["kind"]) => {
  const places = new Map(members.map((member) => [member.name, placeOf(kind, member)]))
  const promoted = groups.filter(({ rule }) => rule === "promotion").length
  return (group: ReplicaGroup): boolean => {
    const candidates = group.candidates ?? group.copies.map(({ member }) => member)
    const sizes = [...Map.groupBy(candidates, (name) => places.get(name))].flatMap(([place, within]) =>
      place === undefined ? [] : [within.length]
    )
    const voters = votersOf(group).length
    // A member holds one such group, so each group needs its own member outside the largest place.
    if (group.rule === "promotion")
      return (
        voters > (group.copiesMin ?? 1) &&
        sizes.reduce((sum, size) => sum + size, 0) - Math.max(0, ...sizes) >= promoted
      )
    const spare = voters - majorityOf(voters)
    return sizes.reduce((sum, size) => sum + Math.min(size, spare), 0) >= voters
  }
}
