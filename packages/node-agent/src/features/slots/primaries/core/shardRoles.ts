/** Who leads each shard, and which replicas could take over now without making clients wait. */
import type { EngineMember, EngineReading, ReplicaGroup } from "@coterie/election"
import { whyMayNotLead } from "@coterie/election/rules"

import { factsBlocking } from "../../../../engines/core/unreadFacts.ts"
import { answers } from "../../../../engines/valkey/driver/core/facts/serverFacts.ts"
import { hasSlot } from "../../../../engines/valkey/driver/core/slots.ts"
import type { ClusterFacts } from "../../../../engines/valkey/driver/valkey.ts"

type Shard = ClusterFacts["shards"][number]
type Server = ClusterFacts["servers"][number]
type Answering = ClusterFacts["answering"][number]

/** A server, with its host, its zone and its other names. */
export interface Role extends EngineMember {
  readonly id: string
  readonly address: string
}

/** A replica, and what speaks against promoting it. */
export interface Replica extends Role {
  /** Why it must not be promoted now, as a sentence. */
  readonly unfit?: string | undefined
  /** Why only an operator may promote it now. This continues a sentence that begins with its name. */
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
}

/** The shards in the order of their slots. `reading` is made of the same survey as `cluster`. */
export const shardRoles = (
  cluster: ClusterFacts,
  reading: EngineReading,
  facts: AgentFacts
): ReadonlyArray<ShardRoles> => {
  const { groups, members, unchecked } = reading
  const byName = new Map(members.map((member) => [member.name, member]))
  const roleOf = ({ address, id, name }: Server): Role => ({ ...byName.get(name), id, name, address })
  return cluster.shards.map((shard) => {
    const group = groups.find(({ leader }) => leader === shard.primary.name)
    const replicaOf = (server: Server): Replica => {
      const role = roleOf(server)
      if (!answers(server)) return { ...role, unfit: `${role.name} does not answer` }
      const reason = facts.leaving.some((leaving) => isNamed(role, leaving))
        ? "is about to stop"
        : (unreadAt(unchecked, server) ?? passedOver(shard, server, facts))
      return {
        ...role,
        unfit: unfitIn(reading, answers(shard.primary) ? group : undefined, role.name),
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
const isNamed = ({ aliases = [], name }: Role, wanted: string): boolean => name === wanted || aliases.includes(wanted)

/**
 * The shard that has a server of this name, or else this slot. Of a list of ranges only the first slot counts, because
 * slots move.
 */
export const findShard = (shards: ReadonlyArray<ShardRoles>, name: string): ShardRoles | undefined => {
  const slot = Number(/^(\d+)(?:[-,][\d,.-]*)?$/.exec(name)?.[1])
  return (
    shards.find(({ primary, replicas }) => [primary, ...replicas].some((role) => isNamed(role, name))) ??
    shards.find(({ ranges }) => hasSlot(ranges, slot))
  )
}

const unfitIn = (reading: EngineReading, group: ReplicaGroup | undefined, name: string) => {
  if (group === undefined) return `${name} has no primary that answers`
  const isDrained = group.candidates?.includes(name) === false
  return whyMayNotLead(reading, group, name) ?? (isDrained ? `${name} is drained` : undefined)
}

/** Only an operator can accept an unread fact. */
const unreadAt = (unchecked: EngineReading["unchecked"], { name }: Server) => {
  const [fact] = factsBlocking({ unchecked }, { handover: [name] })
  return fact && `cannot be checked without ${fact.needs}`
}

const justStarted = "has been running for less than primaries.cooldown"

const passedOver = ({ primary }: Shard, { answer }: Answering, { uptimeMinMillis }: AgentFacts) => {
  // An upgrade is under way, and its order is the operator's.
  if (answer.summary.version !== primary.answer?.summary.version) return "runs another version than its primary"
  return 1000 * Number(answer.fields["uptime_in_seconds"] ?? 0) < uptimeMinMillis ? justStarted : undefined
}
