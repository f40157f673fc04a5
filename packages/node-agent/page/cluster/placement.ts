/** Where a group's leader is, against where it could be. */
import { pinnedReplica } from "../../src/features/drain/core/pins.ts"
import { type Group, type Replica, usePlan, useSteering } from "./readings.ts"

/** A group's leader and its best place, as far as they are known. */
export interface Placement {
  readonly leader: Replica | undefined
  readonly best: Replica | undefined
  /** The agents would move the leader to `best`, because writes are faster there. */
  readonly isFar: boolean
  /** The id of the replica to which an operator has pinned the leader. */
  readonly pinned: string | undefined
}

/** Whether leadership can be handed to the replica. */
export const mayLead = ({ answers, draining, role }: Replica): boolean =>
  role !== "nonVoter" && answers !== false && draining !== true

/** The replica that leads the group. */
export const leaderOf = ({ replicas }: Group): Replica | undefined => replicas.find(({ role }) => role === "leader")

/** Returns a function that gives a group's placement. Only the agents judge whether a move is worth it. */
export const usePlacementOf = (): ((group: Group) => Placement) => {
  const { data, failure } = usePlan()
  const plans = new Map(failure === undefined ? data?.groups.map(({ before, group }) => [group, before]) : [])
  const pins = useSteering().data?.pins ?? []
  return (group) => {
    const leader = leaderOf(group)
    const pinned = pinnedReplica(pins, group.group)
    const { best, bestMillis = Infinity, leader: planned, leaderMillis = 0, target } = plans.get(group.group) ?? {}
    const isFree = planned === leader?.id && pinned === undefined && leader?.draining !== true
    const advised =
      isFree && target === best && bestMillis < leaderMillis
        ? group.replicas.find(({ id }) => id === target)
        : undefined
    const [fastest] = group.replicas
      .filter((replica) => mayLead(replica) && replica.writeMs !== undefined)
      .toSorted((a, b) => (a.writeMs ?? 0) - (b.writeMs ?? 0))
    return { leader, best: advised ?? fastest, isFar: advised !== undefined, pinned }
  }
}

/** People know a replica by its node. No agent watches a platform's learner yet, but its id begins with its node. */
export const nameOf = ({ agents, id }: Replica): string => agents[0] ?? id.replace(/\.[\da-f]{8}$/, "")

/** The node of a group's replica. */
export const nameIn = ({ replicas }: Group, id: string): string => {
  const replica = replicas.find((one) => one.id === id)
  return replica === undefined ? id : nameOf(replica)
}

/** A sentence of the agents, with nodes in place of the replicas' ids. An id may be a number, so figures are spared. */
export const withNames = (text: string, group: Group): string => {
  const ids = group.replicas.map(({ id }) => id.replaceAll(/\W/g, "\\$&")).toSorted((a, b) => b.length - a.length)
  if (ids.length === 0) return text
  const pattern = `(?<![\\w.]|needs )(?:${ids.join("|")})(?!\\.?\\w| (?:ms|s|min|h|are|evaluations)\\b)`
  return text.replaceAll(new RegExp(pattern, "g"), (id) => nameIn(group, id))
}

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
