/** Builds the reading of servers outside a Cluster, and of their Sentinels, for the shared diagnosis. */
import type { EngineMember, EngineReading, ReplicaCopy, ReplicaGroup } from "@coterie/election"
import { applyRules, shellWord } from "@coterie/election/rules"

import { gapMillis } from "../../../valkey/driver/core/clusterReading.ts"
import { keyCountsOf } from "../../../valkey/driver/core/facts/keyCounts.ts"
import { cannotWrite, volatilityOf } from "../../../valkey/driver/core/facts/limits.ts"
import { memoryUnfitness } from "../../../valkey/driver/core/facts/promotion.ts"
import { offsetOf, replicaState } from "../../../valkey/driver/core/facts/replication.ts"
import { answers, fieldOf, refusalOf, silenceOf } from "../../../valkey/driver/core/facts/serverFacts.ts"
import { copiesMinOf, leaveDoubt, memberFieldsOf } from "../../../valkey/driver/core/serverReading.ts"
import { serverCommand } from "../../../valkey/driver/core/valkeyCommands.ts"
import type { SentinelInspection, Survey } from "../Survey.ts"
import {
  type Group,
  instanceIn,
  isAt,
  isFailingOver,
  isUp,
  membersOf,
  priorityOf,
  readFacts,
  type Sentinel,
  type SentinelFacts,
  sourceOf,
  type WatchedServer
} from "./facts.ts"
import { followedBy } from "./members.ts"
import { sentinelRules } from "./rules.ts"
import { uncheckedIn } from "./unchecked.ts"
import { failOverMillis, hasQuorum, isOverdue, isUnreached, voterState, votesNeeded } from "./vote.ts"

/** Each primary with its replicas is a group, and so is the vote of its Sentinels. */
export const sentinelReading = (inspection: SentinelInspection): EngineReading => {
  const facts = readFacts(inspection)
  const earlier = inspection.earlier && readFacts(inspection.earlier)
  const { sentinels, servers, shards } = facts
  return {
    members: [
      ...servers.map((server) => serverMember(facts, server)),
      ...sentinels.map((sentinel) => sentinelMember(facts, sentinel))
    ],
    groups: [
      ...shards.map((group) => replicaGroup(facts, group)),
      ...shards.filter((group) => group.sentinels.length > 0).map((group) => voteGroup(facts, group))
    ],
    findings: applyRules(sentinelRules, facts, earlier && { facts: earlier, millisAgo: gapMillis }),
    unchecked: uncheckedIn(facts)
  }
}

export const isInDoubt = (survey: Survey): boolean => leaveDoubt(readFacts(survey), sentinelRules)

const serverMember = (facts: SentinelFacts, server: WatchedServer): EngineMember => {
  const { address, aliases, answer } = server
  const silence = silenceOf(server)
  return {
    name: address,
    address,
    aliases,
    ...(answer && { ...roleOf(facts, server), zone: answer.summary.zone, ...memberFieldsOf(answer) }),
    ...(silence && { silence, ...aboutUnreachable(facts, server) }),
    ...(silence?.cause === "login" &&
      hasOnlySentinelsLogin(facts) && {
        remedy:
          "give the servers' credentials with --username and --password-file, or in backend; if the Sentinels use different ones, give those with --system-username and --system-password-file, or in backend.system"
      })
  }
}

/** By the server's own answer. */
const roleOf = ({ servers }: SentinelFacts, server: WatchedServer): Pick<EngineMember, "replication" | "role"> => {
  const followed = followedBy(server.answer)
  if (followed === undefined) return { role: "primary" }
  const source = servers.find((other) => isAt(other, followed))?.name ?? followed
  const primary = servers.find(({ id }) => id === server.primaryId)?.answer
  // Offsets can be compared only within one history. The replica may have answered later than the primary.
  const lagBytes =
    primary !== undefined && fieldOf(primary, "master_replid") === fieldOf(server.answer, "master_replid")
      ? Math.max(0, offsetOf(primary) - offsetOf(server.answer))
      : undefined
  return { role: "replica", replication: { source, lagBytes } }
}

/** Whether a Sentinel lets Coterie in, and no server does. */
const hasOnlySentinelsLogin = ({ sentinels, servers }: SentinelFacts): boolean =>
  sentinels.some(({ answer }) => answer !== undefined) && servers.every(({ answer }) => answer === undefined)

const sentinelMember = (facts: SentinelFacts, sentinel: Sentinel): EngineMember => {
  const { address, aliases, answer, failure } = sentinel
  return {
    name: address,
    address,
    aliases,
    role: "Sentinel",
    ...(answer && { version: answer.version, runId: answer.runId, zone: answer.zone }),
    ...(failure && { silence: failure, ...aboutUnreachable(facts, sentinel) }),
    ...(failure?.cause === "login" && {
      remedy:
        "it is a Sentinel: give its credentials with --system-username and --system-password-file, or backend.system"
    })
  }
}

/** Whether some Sentinel still reaches the member; undefined if none of those that answer knows it. */
const isReached = ({ shards }: SentinelFacts, member: Sentinel | WatchedServer): boolean | undefined => {
  const seen = shards.flatMap(({ views }) => views.flatMap((view) => instanceIn(view, member) ?? []))
  return seen.length === 0 ? undefined : seen.some(isUp)
}

/** Sentinels never forget a member by themselves, and `decommission` does not make them. */
const aboutUnreachable = (facts: SentinelFacts, member: Sentinel | WatchedServer): Partial<EngineMember> => {
  if (facts.isOutOfReach) return { isOutOfReach: true, isReachedByPeers: true }
  const isReachedByPeers = isReached(facts, member)
  const { cause = "loading" } = member.failure ?? {}
  if (isReachedByPeers === true || ["certificate", "loading", "login"].includes(cause)) return { isReachedByPeers }
  const find = cause === "refused" ? "start it" : "check its host, its process and the network to it"
  if (facts.shards.some(({ primary, replicas }) => primary === member && replicas.length > 0))
    return {
      isReachedByPeers,
      remedy: `${find}, but not without its data: an empty primary empties its replicas`
    }
  const resets = facts.shards.flatMap(({ name, views }) =>
    views
      .filter((view) => instanceIn(view, member) !== undefined)
      .map(({ of }) => serverCommand(facts.client, of, `SENTINEL RESET ${shellWord(name)}`))
  )
  return {
    isReachedByPeers,
    ...(resets.length === 0 ? { remedy: find } : { removeCommand: resets.join(" && sleep 30 && ") })
  }
}

/** The state of a server's copy. */
export const serverState = (facts: SentinelFacts, group: Group, server: WatchedServer): ReplicaCopy["state"] => {
  const { cause } = silenceOf(server) ?? {}
  if (cause === "loading") return "down"
  if (!answers(server)) {
    const mayRun = isReached(facts, server) ?? (cause === "login" || cause === "certificate")
    return mayRun || facts.isOutOfReach || refusalOf(server) !== undefined ? "unknown" : "down"
  }
  if (server === group.primary) return server.primaryId === undefined ? "current" : "cutOff"
  // No replica can follow an unreachable primary, and the Sentinels promote none that they cannot reach.
  if (!answers(group.primary)) return "unknown"
  const state = replicaState(group, server)
  return state === "current" && isUnreached(group, server) ? "unknown" : state
}

const replicaGroup = (facts: SentinelFacts, group: Group): ReplicaGroup => {
  const { name, primary, views } = group
  const servers = membersOf(group)
  const canFailOver = hasQuorum(group)
  const copyOf = (server: WatchedServer): ReplicaCopy => {
    const rank = priorityOf(group, server)
    const source = server === primary ? undefined : sourceOf(group, server)
    const isCandidate = rank !== 0 && views.some((view) => instanceIn(view, server) !== undefined)
    return {
      member: server.name,
      canLead: server === primary || (canFailOver && isCandidate && !(answers(server) && cannotWrite(server.answer))),
      state: serverState(facts, group, server),
      ...(isCandidate && { rank }),
      ...memoryUnfitness(group, server),
      ...volatilityOf(server.answer),
      ...keyCountsOf(server.answer),
      ...(source && { source: source.name })
    }
  }
  const copies = servers.map(copyOf)
  const isPrimaryLost = copies[0]?.state === "down" || copies[0]?.state === "cutOff"
  const hasSuccessor = copies.slice(1).some(({ canLead, state }) => canLead && state !== "down")
  return {
    kind: "group",
    name,
    rule: "promotion",
    leader: primary.name,
    term: views[0]?.epoch,
    copies,
    ...copiesMinOf(group),
    ...(isPrimaryLost && outlookOf(group, hasSuccessor))
  }
}

/** What will become of a group whose primary does not serve. */
const outlookOf = (group: Group, hasSuccessor: boolean): Partial<ReplicaGroup> => {
  if (isOverdue(group))
    return {
      recovery: `the Sentinels have not failed it over in time, and their logs say why; bring it back with its data, or run SENTINEL FAILOVER ${shellWord(group.name)} on one Sentinel`
    }
  // The Sentinels take a primary that is loading for healthy.
  const isLoading = silenceOf(group.primary)?.cause === "loading"
  return (hasSuccessor && !isLoading) || group.views.some(isFailingOver)
    ? { isFailingOver: true, failOverMillis: failOverMillis(group) }
    : {}
}

const voteGroup = (facts: SentinelFacts, group: Group): ReplicaGroup => ({
  kind: "the vote",
  name: `of the Sentinels on ${group.name}`,
  rule: "vote",
  votesMin: votesNeeded(group),
  isForFailOver: true,
  copies: group.sentinels.map((sentinel) => ({
    member: sentinel.address,
    canLead: true,
    state: facts.isOutOfReach ? "unknown" : voterState(group, sentinel)
  }))
})
