/**
 * Which replica each agent sits beside. After a copied `backend.url` several sit beside the same one, and each would take itself for the agent
 * that decides about it. One does, and all agents name the same one, since they compare the same facts.
 */
import { hostOf } from "../../../core/hostOf.ts"
import type { AgentSight } from "../observe/Observation.ts"
import { ownReplica, replicaKey, type ReplicaName } from "./replicaHealth.ts"

/** An agent that places leaders. */
export type Seated = Pick<AgentSight, "agent" | "address">

/** The agents beside each replica, by `replicaKey`. */
export type Seats = ReadonlyMap<string, ReadonlyArray<Seated>>

/** A replica that several agents sit beside. */
export interface Doubled {
  readonly replica: string
  /** The agent that decides about what the replica leads. */
  readonly decides: string
  /** The others, sorted; they decide nothing. */
  readonly idle: ReadonlyArray<string>
}

/** Who sits where. */
export const seatsIn = (sights: ReadonlyArray<AgentSight>): Seats =>
  new Map([...seatedReplicas(sights)].map(([key, { seated }]) => [key, seated]))

/** The agent that decides about the replica, among those beside it: the one of its name, else one on its host, else the smallest id. */
export const decidingAgent = (
  replica: ReplicaName,
  seated: readonly [Seated, ...ReadonlyArray<Seated>]
): string => {
  const host = hostOf(replica.address)
  const rank = ({ address, agent }: Seated): number => {
    if (agent.toLowerCase() === replica.id.toLowerCase()) return 0
    return host !== undefined && hostOf(address) === host ? 1 : 2
  }
  const isBefore = (a: Seated, b: Seated) => (rank(a) - rank(b) || (a.agent < b.agent ? -1 : 1)) < 0
  return seated.reduce((best, next) => (isBefore(next, best) ? next : best)).agent
}

/** Every replica that several agents sit beside. */
export const doubledIn = (sights: ReadonlyArray<AgentSight>): ReadonlyArray<Doubled> =>
  [...seatedReplicas(sights).values()]
    .flatMap(({ replica, seated: [first, ...others] }): ReadonlyArray<Doubled> => {
      if (first === undefined || others.length === 0) return []
      const decides = decidingAgent(replica, [first, ...others])
      const idle = [first, ...others].map(({ agent }) => agent).filter((agent) => agent !== decides)
      return [{ replica: replica.id, decides, idle: idle.toSorted() }]
    })
    .toSorted((a, b) => (a.replica < b.replica ? -1 : 1))

const seatedReplicas = (sights: ReadonlyArray<AgentSight>) => {
  const found = new Map<string, { readonly replica: ReplicaName; readonly seated: Array<Seated> }>()
  for (const { address, agent, groups, placesLeaders } of sights) {
    if (!placesLeaders) continue
    // One agent may see many groups of one replica.
    const own = new Map(
      groups.flatMap((sight) => {
        const replica = ownReplica(sight)
        return replica === undefined ? [] : [[replicaKey(replica), replica] as const]
      })
    )
    for (const [key, replica] of own) {
      const known = found.get(key) ?? { replica, seated: [] }
      known.seated.push({ agent, ...(address === undefined ? {} : { address }) })
      found.set(key, known)
    }
  }
  return found
}
