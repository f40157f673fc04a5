/** Where a group's leader is, against where it could be. */
import { neededGain } from "@coterie/locality/internal/core/neededGain"

import type { Group, Replica } from "./readings.ts"

/** A group's leader and its best place, as far as they are known. */
export interface Placement {
  readonly leader: Replica | undefined
  readonly best: Replica | undefined
  /** The best place would save enough of a write for the agents to move the leader. */
  readonly isFar: boolean
}

/** Whether leadership can be handed to the replica. */
export const mayLead = ({ answers, draining, role }: Replica): boolean =>
  role !== "nonVoter" && answers !== false && draining !== true

/** The placement of one group. */
export const placementOf = ({ replicas }: Group): Placement => {
  const leader = replicas.find(({ role }) => role === "leader")
  const [best] = replicas
    .filter((replica) => mayLead(replica) && replica.writeMs !== undefined)
    .toSorted((a, b) => (a.writeMs ?? 0) - (b.writeMs ?? 0))
  const now = leader?.writeMs ?? 0
  const least = best?.writeMs ?? Infinity
  return { leader, best, isFar: now - least >= neededGain(now) }
}

/** People know a replica by its node. */
export const nameOf = ({ agents, id }: Replica): string => agents[0] ?? id

/** How many groups each node leads. */
export const leadersByNode = (
  groups: ReadonlyArray<Group>
): ReadonlyMap<string, { leads: number; replicas: number }> => {
  const counts = new Map<string, { leads: number; replicas: number }>()
  for (const replica of groups.flatMap(({ replicas }) => replicas)) {
    const { leads = 0, replicas = 0 } = counts.get(nameOf(replica)) ?? {}
    counts.set(nameOf(replica), {
      leads: leads + (replica.role === "leader" ? 1 : 0),
      replicas: replicas + 1
    })
  }
  return counts
}
