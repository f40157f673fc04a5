/** Why a replica that is in sync would still fail to take over, or would fail as the primary. */
import type { ReplicaCopy } from "@coterie/election"
import { quorumSize } from "@coterie/election/rules"

import type { ClusterFacts, ClusterServer, ClusterShard } from "./ClusterFacts.ts"
import { type Answer, type Answering, answers, countOf, fieldOf, type Server, type Shard } from "./serverFacts.ts"

type Unfitness = Pick<ReplicaCopy, "unfit">

/** A replica ignores its own `maxmemory` until it is promoted. */
export const memoryUnfitness = ({ primary }: Shard, { answer }: Server): Unfitness => {
  if (answer === undefined || primary.answer === undefined) return {}
  const { maxBytes = Infinity, usedBytes } = answer.summary
  return maxBytes < (primary.answer.summary.maxBytes ?? Infinity) && usedBytes > 0.9 * maxBytes
    ? { unfit: { reason: "has a smaller maxmemory than its primary, and would be full" } }
    : {}
}

/** The primary holds writes back for up to 10 s if its replica asks for votes in vain. */
export const clusterUnfitness = (facts: ClusterFacts, shard: ClusterShard, replica: ClusterServer): Unfitness => {
  if (!answers(replica) || !answers(shard.primary)) return {}
  if (!replica.mayFailOver) return { unfit: { reason: "has cluster-replica-no-failover set" } }
  const reason = getsVotes(facts, shard, replica)
    ? electionWait(facts, shard, replica)
    : "would not get the primaries' votes yet"
  return {
    ...(reason !== undefined && { unfit: { reason, isTemporary: true } }),
    ...memoryUnfitness(shard, replica)
  }
}

const epochOf = ({ answer }: Server): number => countOf(answer, "cluster_current_epoch")

const getsVotes = ({ shards }: ClusterFacts, { primary }: ClusterShard, replica: ClusterServer): boolean => {
  const wouldVote = (voter: ClusterServer) => {
    const seen = replica.opinions.find(({ of }) => of === voter.id)
    return (
      seen?.node.primaryId === primary.id &&
      seen.node.isConnected &&
      !seen.isMarkedFailed &&
      epochOf(voter) <= epochOf(replica)
    )
  }
  // Clients may reach a voter that we cannot, and its opinion is then unknown.
  const votes = shards.filter(({ primary: one }) => wouldVote(one) || (one.isOutOfReach && !answers(one)))
  const knownEpoch = primary.opinions.find(({ of }) => of === replica.id)?.node.epoch ?? 0
  return wouldVote(primary) && votes.length >= quorumSize(shards.length) && knownEpoch >= primary.node.epoch
}

/** On Redis, and before Valkey 8.1, a recent election stands in the way of the next one. */
export const waitsBetweenElections = (version: string): boolean => /^(Redis|Valkey (7|8\.0))/.test(version)

/** Whether the process has ever asked for votes. */
export const hasCampaigned = (answer: Answer | undefined): boolean =>
  countOf(answer, "cluster_stats_messages_auth-req_sent") > 0

/** No server tells when its last election was. But that was before the replica connected to its present primary. */
const linkedSeconds = ({ answer }: Server): number =>
  Number(fieldOf(answer, "master_link_up_since_seconds") ?? Infinity)

const electionWait = (facts: ClusterFacts, shard: ClusterShard, replica: Answering): string | undefined => {
  const { answer } = replica
  if (!waitsBetweenElections(answer.summary.version)) return undefined
  const timeoutSeconds = Math.max(1, Number(answer.settings?.["cluster-node-timeout"] ?? 15_000) / 1000)
  if (hasCampaigned(answer) && linkedSeconds(replica) <= 4 * timeoutSeconds)
    return `was a primary less than ${4 * timeoutSeconds} s ago, and cannot begin another election yet`
  return secondsSinceReplaced(facts, shard) <= 2 * timeoutSeconds
    ? `would not get the primaries' votes yet, because its shard may have failed over twice less than ${2 * timeoutSeconds} s ago`
    : undefined
}

/**
 * Primaries don't vote twice in a short time to replace the same server. This is the least time since they voted to
 * replace today's primary.
 */
const secondsSinceReplaced = ({ shards }: ClusterFacts, { primary, replicas }: ClusterShard): number => {
  const { answer } = primary
  // A primary that was replaced has been elected again since.
  if (!hasCampaigned(answer)) return Infinity
  const hasHandedOver = countOf(answer, "cluster_stats_messages_mfstart_received") > 0
  if (hasHandedOver || replicas.some((replica) => hasCampaigned(replica.answer)))
    return Math.max(...replicas.filter(answers).map(linkedSeconds))
  // It may have been replaced just before its restart, if some primary has voted twice.
  return shards.some((other) => countOf(other.primary.answer, "cluster_stats_messages_auth-ack_sent") > 1)
    ? countOf(answer, "uptime_in_seconds")
    : Infinity
}
