/**
 * Hosts and zones whose loss would stop the engine, or part of it. That is a problem if the engine's own members could
 * be arranged better.
 */
import type { EngineReading, ReplicaGroup } from "@coterie/election"
import { quorumSize, rule } from "@coterie/election/rules"

import type { SharedFacts } from "../sharedFacts.ts"
import { asIfHealthy, type FailureDomain, failureDomains, groupNames, lossOf, placeOf, votersOf } from "../survival.ts"

/**
 * The domains whose loss would stop groups that could, or could not, be arranged better. It judges the layout, as if
 * every replica were up.
 */
const exposures = ({ groups, reading }: SharedFacts, kind: FailureDomain["kind"], isAvoidable: boolean) => {
  // A zone with the members of one host would only repeat that host's finding.
  const domains = failureDomains(reading).filter(
    (domain, index, all) =>
      domain.kind === kind && all.findIndex(({ members }) => members.join() === domain.members.join()) === index
  )
  if (domains.length === 0) return []
  const canImprove = improvable(reading, kind)
  const candidates = groups.filter((group) => canImprove(group) === isAvoidable).map(asIfHealthy)
  return domains.flatMap((domain) => {
    const { lost, stopped } = lossOf(candidates, domain.members)
    return stopped.length === 0 ? [] : [{ members: domain.members, domain, lost, stopped }]
  })
}

/** One line of commands may cure several hosts and zones, and must run only once. */
const cures = (facts: SharedFacts) =>
  [...exposures(facts, "host", true), ...exposures(facts, "zone", true)]
    .map((found) => ({ found, advice: facts.rearrange?.(facts.reading, found.stopped, found.domain) }))
    .map(({ advice, found }, index, all) => {
      const isLine = advice?.command?.includes(" && ") === true
      const earlier = all.slice(0, index).find((other) => isLine && other.advice?.command === advice.command)
      const { kind, name } = (earlier ?? { found }).found.domain
      return Object.assign(
        found,
        earlier === undefined
          ? (advice ?? { remedy: `move a replica to a member ${inAnother[kind]}` })
          : { remedy: `the commands for ${kind} ${name} fix this too` }
      )
    })

const inAnother = { host: "on another host", zone: "in another zone" }

const places = {
  host: "A host is the host in a member's address. A name and its address count as one host, and two addresses of one machine as two.",
  zone: "A zone is Valkey's `availability-zone`, the NATS tag `az:NAME`, or `node.zone` of the agent beside the member. `check` asks no agent, so it sees no zones of rqlite, etcd and Redis."
}

const badLayout = (kind: FailureDomain["kind"]) =>
  rule({
    code: `${kind}.badLayout`,
    level: "problem",
    detect: (facts: SharedFacts) => cures(facts).filter(({ domain }) => domain.kind === kind),
    summary: ({ domain, lost, stopped }, { reading }) => describeLoss(reading, domain, stopped, lost),
    remedy: ({ remedy }) => remedy,
    page: {
      meaning: `The loss of one ${kind} would stop a group, although the same members could be arranged to survive it.`,
      seen: `From the locations of the group's members, as if all of them were up. ${places[kind]}`,
      remedy: `Move a replica to a member ${inAnother[kind]}. For Valkey and Redis, the finding has the commands: failovers, and swaps of replicas. A swap causes a full sync in both shards, one after the other, and meanwhile each has one replica fewer.`
    }
  })

const singlePointOfFailure = (kind: FailureDomain["kind"]) =>
  rule({
    code: `${kind}.singlePointOfFailure`,
    level: "note",
    detect: (facts: SharedFacts) => exposures(facts, kind, false),
    summary: ({ domain, lost, stopped }, { reading }) => describeLoss(reading, domain, stopped, lost),
    page: {
      meaning: `The loss of one ${kind} would stop a group, and no arrangement of these members prevents that.`,
      seen: `As for \`${kind}.badLayout\`.`,
      remedy: `Add a member ${inAnother[kind]}, or give the group more replicas.`
    }
  })

export const layoutRules = [badLayout, singlePointOfFailure].flatMap((ruleFor) => [ruleFor("host"), ruleFor("zone")])

const describeLoss = (
  { members }: EngineReading,
  { kind, name, members: within }: FailureDomain,
  exposed: ReadonlyArray<ReplicaGroup>,
  lost: ReadonlyArray<ReplicaGroup>
): string => {
  if (within.length === members.length)
    return `${members.length === 1 ? "the only known member is" : "all members are"} ${kind === "host" ? "on" : "in"} ${kind} ${name}, so its loss stops everything`
  const isLost = new Set(lost)
  const gone = exposed.filter((group) => isLost.has(group))
  const halted = exposed.filter((group) => !isLost.has(group))
  const effects = [
    ...(gone.length === 0 ? [] : [`lose every copy of ${groupNames(gone)}`]),
    ...(halted.length === 0 ? [] : [`stop ${groupNames(halted)}`])
  ]
  return `the loss of ${kind} ${name} would ${effects.join(", and ")}`
}

/**
 * Whether a group's candidates allow a layout, with as many replicas as it has now, that survives the loss of any one
 * host or zone.
 */
const improvable = ({ groups, members }: EngineReading, kind: FailureDomain["kind"]) => {
  const placesOf = new Map(members.map((member) => [member.name, placeOf(kind, member)]))
  const promoted = groups.filter(({ rule }) => rule === "promotion").length
  return (group: ReplicaGroup): boolean => {
    const candidates = group.candidates ?? group.copies.map(({ member }) => member)
    const sizes = [...Map.groupBy(candidates, (name) => placesOf.get(name))].flatMap(([place, within]) =>
      place === undefined ? [] : [within.length]
    )
    const voters = votersOf(group).length
    // A member holds one such group, so each group needs its own member outside the largest place.
    if (group.rule === "promotion")
      return (
        voters > (group.copiesMin ?? 1) &&
        sizes.reduce((sum, size) => sum + size, 0) - Math.max(0, ...sizes) >= promoted
      )
    const spare = voters - Math.max(quorumSize(voters), group.votesMin ?? 0)
    return sizes.reduce((sum, size) => sum + Math.min(size, spare), 0) >= voters
  }
}
