/**
 * Maps agents to the replicas beside them. If `backend.url` was copied, several agents watch one replica. Only one of
 * them may transfer its groups, and all agents choose the same one.
 */
import { hostOf } from "../../../core/hostOf.ts"
import type { ClusterView } from "../../../engines/EngineHealth.ts"
import { ownReplica, replicaKey, type ReplicaName } from "../../../engines/groups/core/polledGroups.ts"
import type { AgentObservation } from "../../../engines/groups/Observation.ts"

/** An agent that places leaders. */
type ColocatedReplica = Pick<AgentObservation, "agent" | "address">

/** A replica that several agents sit beside. */
export interface Doubled {
  readonly replica: string
  /** The agent that decides about what the replica leads. */
  readonly decides: string
  /** The others, sorted; they decide nothing. */
  readonly idle: ReadonlyArray<string>
}

/** Returns a function that says whether this agent, the first of the poll, decides about the replica beside it. */
export const decidesHere = ({ observations }: ClusterView) => {
  const [own] = observations
  const byReplica = colocatedReplicas(observations)
  return (group: Parameters<typeof ownReplica>[0]): boolean => {
    const replica = ownReplica(group)
    if (replica === undefined || own === undefined) return true
    return decidingAgent(replica, [own, ...(byReplica.get(replicaKey(replica))?.colocated ?? [])]) === own.agent
  }
}

/**
 * The agent that decides about the replica, among those beside it: the one of its name, else one on its host, else the
 * smallest id.
 */
const decidingAgent = (
  replica: ReplicaName,
  colocated: readonly [ColocatedReplica, ...ReadonlyArray<ColocatedReplica>]
): string => {
  const host = hostOf(replica.address)
  const rank = ({ address, agent }: ColocatedReplica): number => {
    if (agent.toLowerCase() === replica.id.toLowerCase()) return 0
    return host !== undefined && hostOf(address) === host ? 1 : 2
  }
  const isBefore = (a: ColocatedReplica, b: ColocatedReplica) => (rank(a) - rank(b) || (a.agent < b.agent ? -1 : 1)) < 0
  return colocated.reduce((best, next) => (isBefore(next, best) ? next : best)).agent
}

/** Every replica that several agents sit beside. */
export const doubledIn = (observations: ReadonlyArray<AgentObservation>): ReadonlyArray<Doubled> =>
  [...colocatedReplicas(observations).values()]
    .flatMap(({ replica, colocated: [first, ...others] }): ReadonlyArray<Doubled> => {
      if (first === undefined || others.length === 0) return []
      const decides = decidingAgent(replica, [first, ...others])
      const idle = [first, ...others].map(({ agent }) => agent).filter((agent) => agent !== decides)
      return [{ replica: replica.id, decides, idle: idle.toSorted() }]
    })
    .toSorted((a, b) => (a.replica < b.replica ? -1 : 1))

const colocatedReplicas = (observations: ReadonlyArray<AgentObservation>) => {
  const found = new Map<string, { readonly replica: ReplicaName; readonly colocated: Array<ColocatedReplica> }>()
  for (const agent of observations) {
    const { groups, placesLeaders } = agent
    if (!placesLeaders) continue
    // One agent may see many groups of one replica.
    const own = new Map(
      groups.flatMap((observation) => {
        const replica = ownReplica(observation)
        return replica === undefined ? [] : [[replicaKey(replica), replica] as const]
      })
    )
    for (const [key, replica] of own) {
      const known = found.get(key) ?? { replica, colocated: [] }
      known.colocated.push(agent)
      found.set(key, known)
    }
  }
  return found
}
