/** Whether a replica will take over from an unreachable primary. */
import { hasFailed, isUnknownAt, lacksVoters } from "./bus.ts"
import type { ClusterFacts, ClusterServer, ClusterShard } from "./ClusterFacts.ts"
import { successorIn } from "./replication.ts"
import { type Answering, countOf } from "./serverFacts.ts"

/** The replica that would take over, and what stands in its way. */
export interface Failover {
  readonly successor: Answering<ClusterServer>
  /** The first of them that holds. */
  readonly obstacle: "tooFewVoters" | "primaryForgotten" | "replicaUnheard" | "disabled" | undefined
  /** Why the replica lacks more than the primary's last writes. */
  readonly staleness: "neverSynced" | "lostLinkEarlier" | undefined
  /** How long the cluster may take, from the loss of the primary. */
  readonly longestMillis: number
  /** Whether nothing stands in its way, and the cluster has not had the time yet. */
  readonly isUnderWay: boolean
}

/** Undefined if no replica of the primary answers. */
export const failoverOf = (facts: ClusterFacts, shard: ClusterShard): Failover | undefined => {
  const successor = successorIn(shard)
  if (successor === undefined) return undefined
  const unreachableMillis = Math.max(0, ...shard.primary.opinions.map(({ waitedMillis }) => waitedMillis))
  const obstacle = obstacleTo(facts, shard, successor)
  const staleness = stalenessOf(successor, unreachableMillis)
  // After the node timeout, the news takes half as long again to spread, and the election about a second.
  const timeout = Number(successor.answer.settings?.["cluster-node-timeout"] ?? 15_000)
  const longestMillis = 1.5 * timeout + 2000
  const isInTime = unreachableMillis === 0 ? !hasFailed(shard.primary) : unreachableMillis < longestMillis
  return {
    successor,
    obstacle,
    staleness,
    longestMillis,
    isUnderWay: isInTime && (obstacle ?? staleness) === undefined
  }
}

const obstacleTo = (facts: ClusterFacts, shard: ClusterShard, successor: ClusterServer): Failover["obstacle"] => {
  const { shards } = facts
  const left = shards.map(({ primary }) => primary).filter((voter) => voter !== shard.primary && !isGone(voter))
  if (2 * left.length <= shards.length) return "tooFewVoters"
  if (2 * left.filter((voter) => !isUnknownAt(shard.primary, voter)).length <= shards.length) return "primaryForgotten"
  if (lacksVoters(facts, shard, successor)) return "replicaUnheard"
  return successor.mayFailOver ? undefined : "disabled"
}

/** A voter that has just stopped is not marked yet. */
const isGone = (voter: ClusterServer): boolean =>
  hasFailed(voter) || (voter.failure?.cause === "refused" && voter.opinions.every(({ node }) => !node.isConnected))

const stalenessOf = ({ answer }: Answering, unreachableMillis: number): Failover["staleness"] => {
  const downMillis = 1000 * countOf(answer, "master_link_down_since_seconds")
  if (downMillis < 0) return "neverSynced"
  return unreachableMillis > 0 && downMillis > unreachableMillis + 5000 ? "lostLinkEarlier" : undefined
}
