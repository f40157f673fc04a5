/**
 * Maps agents to the replicas beside them. If `backend.url` was copied, several agents watch one replica. Only one of
 * them may transfer its groups, and all agents choose the same one.
 */
import { hostOf } from "../../../core/hostOf.ts"
import { ownReplica, replicaKey, type ReplicaName } from "../../../engines/groups/core/polledGroups.ts"
import type { AgentObservation } from "../observe/Observation.ts"

/** An agent that places leaders. */
export type ColocatedReplica = Pick<AgentObservation, "agent" | "address">

/** The agents beside each replica, by `replicaKey`. */
export type Colocations = ReadonlyMap<string, ReadonlyArray<ColocatedReplica>>

/** A replica that several agents sit beside. */
export interface Doubled {
  readonly replica: string
  /** The agent that decides about what the replica leads. */
  readonly decides: string
  /** The others, sorted; they decide nothing. */
  readonly idle: ReadonlyArray<string>
}

export const colocationsIn = (observations: ReadonlyArray<AgentObservation>): Colocations =>
  new Map([...colocatedReplicas(observations)].map(([key, { colocated }]) => [key, colocated]))

/**
 * The agent that decides about the replica, among those beside it: the one of its name, else one on its host, else the
 * smallest id.
 */
export const decidingAgent = (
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
  for (const { address, agent, groups, placesLeaders } of observations) {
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
      known.colocated.push({ agent, ...(address === undefined ? {} : { address }) })
      found.set(key, known)
    }
  }
  return found
}
