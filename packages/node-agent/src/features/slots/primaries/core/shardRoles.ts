/** Who leads each shard, and which replicas could take over now without making clients wait. */
import type { EngineMember, EngineReading, ReplicaGroup } from "@coterie/election"
import { quorumSize } from "@coterie/election/rules"
import type { ClusterFacts } from "@coterie/rebalancer/engine/valkey"

import { factsBlocking } from "../../../../runtime/engines/core/unreadFacts.ts"

type Shard = ClusterFacts["shards"][number]
type Server = ClusterFacts["servers"][number]
type Answering = ClusterFacts["answering"][number]

const answers = (server: Server): server is Answering => server.answer !== undefined

/** A server, with its host, its zone and its other names. */
export interface Role extends EngineMember {
  readonly id: string
  readonly address: string
}

/** A replica. Both reasons continue a sentence that begins with its name. */
export interface Replica extends Role {
  /** Why it must not be promoted now. */
  readonly unfit?: string | undefined
  /** Why only an operator may promote it now. */
  readonly passedOver?: string | undefined
  /** Whether it is passed over only because it has just started, which ends by itself. */
  readonly isNew?: boolean
}

/** A shard that has slots. */
export interface ShardRoles {
  /** Its name as a group, such as `0-5460`. */
  readonly name: string
  readonly ranges: Shard["ranges"]
  /** Rises with each failover. */
  readonly epoch: number
  readonly primary: Role
  readonly replicas: ReadonlyArray<Replica>
}

/** What only the agent knows. */
export interface AgentFacts {
  /** For how long a replica must have been running before placement promotes it. */
  readonly uptimeMinMillis: number
  /** Names of servers that are about to stop, or to leave. */
  readonly leaving: ReadonlyArray<string>
  /** How long ago each server was last promoted, by node id. */
  readonly promotedAgoMillis: ReadonlyMap<string, number>
}

/** The shards in the order of their slots. `reading` is made of the same survey as `cluster`. */
export const shardRoles = (
  cluster: ClusterFacts,
  { groups, members, unchecked }: EngineReading,
  facts: AgentFacts
): ReadonlyArray<ShardRoles> => {
  const byName = new Map(members.map((member) => [member.name, member]))
  const roleOf = ({ address, id, name }: Server): Role => ({ ...byName.get(name), id, name, address })
  return cluster.shards.map((shard) => {
    const group = groups.find(({ leader }) => leader === shard.primary.name)
    const replicaOf = (server: Server): Replica => {
      const role = roleOf(server)
      if (!answers(server)) return { ...role, unfit: "does not answer" }
      const reason = facts.leaving.some((leaving) => isNamed(role, leaving))
        ? "is about to stop"
        : (unreadAt(unchecked, server) ?? passedOver(shard, server, facts))
      return {
        ...role,
        unfit: unfitToLead(shard, server, group) ?? wouldLoseVote(cluster, shard, server, facts),
        passedOver: reason,
        isNew: reason === justStarted
      }
    }
    const { name, primary, ranges, replicas } = shard
    return {
      name,
      ranges,
      epoch: primary.node.epoch,
      primary: roleOf(primary),
      replicas: replicas.map(replicaOf)
    }
  })
}

/** Whether operators mean this server by the name: its address, its node id, or the id of its agent. */
const isNamed = ({ aliases = [], name }: Role, wanted: string): boolean =>
  name === wanted || aliases.includes(wanted)

/** The shard that has a server of this name, or else this slot. Of a list of ranges only the first slot counts, because slots move. */
export const findShard = (shards: ReadonlyArray<ShardRoles>, name: string): ShardRoles | undefined => {
  const slot = Number(/^(\d+)(?:[-,][\d,.-]*)?$/.exec(name)?.[1])
  return (
    shards.find(({ primary, replicas }) => [primary, ...replicas].some((role) => isNamed(role, name))) ??
    shards.find(({ ranges }) => ranges.some(({ first, last }) => first <= slot && slot <= last))
  )
}

const unfitToLead = ({ primary }: Shard, replica: Answering, group: ReplicaGroup | undefined) => {
  const copy = group?.copies.find(({ member }) => member === replica.name)
  if (!answers(primary)) return "has no primary that answers"
  if (copy?.state !== "current") return "is not in sync"
  if (!replica.mayFailOver) return "has cluster-replica-no-failover set"
  if (!copy.canLead) return "would refuse writes"
  if (group?.candidates?.includes(replica.name) === false) return "is drained"
  // A replica ignores its own limit until it is promoted.
  const [{ maxBytes = Infinity, usedBytes }, ofPrimary] = [replica.answer.summary, primary.answer.summary]
  return maxBytes < (ofPrimary.maxBytes ?? Infinity) && usedBytes > 0.9 * maxBytes
    ? "has a smaller maxmemory than its primary, and would be full"
    : undefined
}

const epochOf = ({ answer }: Server) => Number(answer?.fields["cluster_current_epoch"] ?? 0)

/** The primary holds writes back for 10 s if its replica asks for votes in vain. */
const wouldLoseVote = (cluster: ClusterFacts, shard: Shard, replica: Answering, facts: AgentFacts) => {
  const { primary } = shard
  const wouldVote = (voter: Server) => {
    const seen = replica.opinions.find(({ of }) => of === voter.id)
    return (
      seen?.node.primaryId === primary.id &&
      seen.node.isConnected &&
      !seen.isMarkedFailed &&
      epochOf(voter) <= epochOf(replica)
    )
  }
  const votes = cluster.shards.filter((other) => wouldVote(other.primary)).length
  const knownEpoch = primary.opinions.find(({ of }) => of === replica.id)?.node.epoch ?? 0
  if (!wouldVote(primary) || votes < quorumSize(cluster.shards.length) || knownEpoch < primary.node.epoch)
    return "would not get the primaries' votes yet"
  return tooSoon(shard, replica, facts)
}

/** Before Valkey 8.1, and on Redis, a recent election stands in the way of the next one. */
const tooSoon = ({ replicas }: Shard, { answer, id }: Answering, { promotedAgoMillis }: AgentFacts) => {
  if (!/^(Redis|Valkey (7|8\.0))/.test(answer.summary.version)) return undefined
  const timeoutSeconds = Number(answer.settings?.["cluster-node-timeout"] ?? 15_000) / 1000
  const secondsAgo = (server: string) => (promotedAgoMillis.get(server) ?? Infinity) / 1000
  if (secondsAgo(id) < 4 * timeoutSeconds)
    return `was promoted less than ${4 * timeoutSeconds} s ago, and cannot begin another election yet`
  // Primaries don't vote twice in a short time to replace the same server. If a replica led just now, it may have replaced today's primary.
  return replicas.some((other) => secondsAgo(other.id) < 2 * timeoutSeconds)
    ? `would not get the primaries' votes yet, because its shard failed over twice less than ${2 * timeoutSeconds} s ago`
    : undefined
}

/** Only an operator can accept an unread fact. */
const unreadAt = (unchecked: EngineReading["unchecked"], { name }: Server) => {
  const [fact] = factsBlocking({ unchecked }, { handover: [name] })
  return fact && `cannot be checked without ${fact.needs}`
}

const justStarted = "has been running for less than primaries.cooldown"

const passedOver = ({ primary }: Shard, { answer }: Answering, { uptimeMinMillis }: AgentFacts) => {
  // An upgrade is under way, and its order is the operator's.
  if (answer.summary.version !== primary.answer?.summary.version)
    return "runs another version than its primary"
  return 1000 * Number(answer.fields["uptime_in_seconds"] ?? 0) < uptimeMinMillis ? justStarted : undefined
}
