/** Builds the reading of a Valkey or Redis Cluster, for the shared diagnosis. */
import type { EngineMember, EngineReading, MemberSilence, ReplicaCopy, ReplicaGroup } from "@coterie/election"
import { applyRules } from "@coterie/election/rules"

import type { ClusterSurvey, Inspection } from "../ClusterSurvey.ts"
import { mayRunElsewhere } from "./facts/addresses.ts"
import { isCutOff, isReachedByPeers, isSuspected, lacksVoters } from "./facts/bus.ts"
import type { ClusterFacts, ClusterServer, ClusterShard } from "./facts/ClusterFacts.ts"
import { failoverOf } from "./facts/failover.ts"
import { keyCountsOf } from "./facts/keyCounts.ts"
import { cannotWrite, volatilityOf } from "./facts/limits.ts"
import { clusterUnfitness } from "./facts/promotion.ts"
import { readFacts } from "./facts/readFacts.ts"
import { linkOf, replicaState } from "./facts/replication.ts"
import { answers, fieldOf, namesOf, refusalOf, silenceOf } from "./facts/serverFacts.ts"
import { saysClusterDown } from "./facts/slotOwners.ts"
import { adviceFor } from "./lostServerAdvice.ts"
import { clusterRules } from "./rules/allRules.ts"
import { copiesMinOf, leaveDoubt, memberFieldsOf } from "./serverReading.ts"
import { uncheckedIn } from "./unchecked.ts"

/**
 * Time between two surveys, in ms. A replica tries to reach its primary once a second, so the second survey sees the
 * errors of at least one try.
 */
export const gapMillis = 1200

/** Turns an `Inspection` into an `EngineReading`. Each shard is a group, and so is the vote of the primaries. */
export const clusterReading = (inspection: Inspection): EngineReading => {
  const facts = readFacts(inspection)
  const earlier = inspection.earlier && readFacts({ ...inspection.earlier, marks: inspection.marks })
  const candidates = namesOf(facts.servers.filter(({ marks }) => marks?.isDrained !== true))
  const voters = facts.shards.map(({ primary }) => primaryCopy(facts, primary))
  const vote = {
    kind: "the vote",
    name: "of the primaries",
    rule: "vote",
    copies: voters,
    candidates
  } as const
  return {
    members: facts.servers.map((server) => memberOf(facts, server)),
    groups: [
      ...facts.shards.map((shard) => ({ ...shardGroup(facts, shard, earlier), candidates })),
      ...(voters.length === 0 ? [] : [vote])
    ],
    findings: applyRules(clusterRules, facts, earlier && { facts: earlier, millisAgo: gapMillis }),
    unchecked: uncheckedIn(facts)
  }
}

export const isInDoubt = (survey: ClusterSurvey): boolean => leaveDoubt(readFacts(survey), clusterRules)

const memberOf = (facts: ClusterFacts, server: ClusterServer): EngineMember => {
  const { address, answer, id, isOutOfReach, marks, name, replicatesFrom, zone } = server
  const silence = silenceOf(server)
  const foundAt = answer === undefined ? replicatesFrom : address
  return {
    name,
    aliases: [id, ...(marks?.agents ?? []), ...(foundAt === undefined || foundAt === name ? [] : [foundAt])],
    ...(!id.startsWith(address) && { address: answer === undefined ? address : name }),
    zone: zone ?? marks?.zone,
    ...(answer && memberFieldsOf(answer)),
    ...(silence && {
      silence,
      isReachedByPeers: isReachedByPeers(server),
      ...(isOutOfReach && answer === undefined && { isOutOfReach }),
      ...adviceFor(facts, server)
    })
  }
}

/** The state of a server that gives no usable answer; undefined if it gives one. */
const unreachableState = (facts: ClusterFacts, server: ClusterServer): "down" | "unknown" | undefined => {
  if (refusalOf(server) !== undefined) return "unknown"
  const { cause } = silenceOf(server) ?? {}
  if (cause === undefined) return undefined
  if (cause !== "loading" && mayRunElsewhere(facts, server)) return "unknown"
  if (cause === "loading" || cause === "otherCluster") return "down"
  return answers(server) || mayBeOurFault(server, cause) ? "unknown" : "down"
}

/** A timeout counts only once the others have marked the server too. */
const mayBeOurFault = (server: ClusterServer, cause: MemberSilence["cause"]): boolean => {
  const isReached = isReachedByPeers(server)
  if (isReached === undefined) return cause === "login" || cause === "certificate"
  return isReached || (cause === "timedOut" && !isSuspected(server))
}

const primaryCopy = (facts: ClusterFacts, primary: ClusterServer): ReplicaCopy => {
  const own = isCutOff(primary) && saysClusterDown(primary) ? "cutOff" : "current"
  const isReported = primary.isOutOfReach && !answers(primary)
  return {
    member: primary.name,
    canLead: true,
    state: isReported ? "current" : (unreachableState(facts, primary) ?? own)
  }
}

const isAstray = (shard: ClusterShard, replica: ClusterServer): boolean =>
  answers(replica) && (isCutOff(replica) || replicaState(shard, replica) === "cutOff")

const wasAstray = ({ shards }: ClusterFacts, { id }: ClusterServer): boolean =>
  shards.some((shard) => shard.replicas.some((replica) => replica.id === id && isAstray(shard, replica)))

const replicaCopyState = (
  facts: ClusterFacts,
  shard: ClusterShard,
  replica: ClusterServer,
  earlier: ClusterFacts | undefined
): ReplicaCopy["state"] => {
  const link = replica.isOutOfReach ? linkOf(shard, replica) : undefined
  if (link !== undefined) return link.isOnline && link.lagSeconds <= 1 ? "current" : "behind"
  const unreachable = unreachableState(facts, replica)
  if (unreachable !== undefined || !answers(replica)) return unreachable ?? "unknown"
  if (!isAstray(shard, replica)) return replicaState(shard, replica)
  // Replicas reconnect after every failover, and none can follow an unreachable primary.
  return answers(shard.primary) && earlier !== undefined && wasAstray(earlier, replica) ? "cutOff" : "unknown"
}

const shardGroup = (facts: ClusterFacts, shard: ClusterShard, earlier: ClusterFacts | undefined): ReplicaGroup => {
  const { name, primary, replicas } = shard
  const isServedByFormer =
    saysClusterDown(primary) &&
    replicas.some(({ answer, node }) => node.slots.length > 0 && fieldOf(answer, "cluster_state") === "ok")
  const leading = { ...primaryCopy(facts, primary), ...(isServedByFormer && ({ state: "unknown" } as const)) }
  const copyOf = (replica: ClusterServer): ReplicaCopy => ({
    member: replica.name,
    canLead:
      replica.mayFailOver && !lacksVoters(facts, shard, replica) && !(answers(replica) && cannotWrite(replica.answer)),
    state: replicaCopyState(facts, shard, replica, earlier),
    ...clusterUnfitness(facts, shard, replica),
    ...volatilityOf(replica.answer),
    ...keyCountsOf(replica.answer)
  })
  const failover = leading.state === "down" && !answers(primary) ? failoverOf(facts, shard) : undefined
  return {
    kind: "shard",
    name,
    rule: "promotion",
    leader: primary.name,
    copies: [{ ...leading, ...volatilityOf(primary.answer), ...keyCountsOf(primary.answer) }, ...replicas.map(copyOf)],
    ...copiesMinOf(shard),
    ...(failover?.isUnderWay === true && { isFailingOver: true, failOverMillis: failover.longestMillis })
  }
}
