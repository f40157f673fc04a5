/**
 * The engine's groups, combined from what each node observes. Every agent gets the same result from the same
 * observations.
 */
import type { ReplicaGroup } from "@coterie/election"

import type { GroupObservation } from "../GroupObservation.ts"
import { type Healths, ownReplica, replicaKey, type ReplicaName } from "./replicaHealth.ts"

/** One replica of a group. */
export interface ReplicaView extends ReplicaName {
  readonly role: "leader" | "voter" | "nonVoter"
  /** Undefined if unknown. */
  readonly answers: boolean | undefined
  /** Why it does not answer. */
  readonly detail?: string | undefined
  /** Its silence is a timeout. */
  readonly isTimeout?: boolean | undefined
  /** Living agents beside it, sorted. */
  readonly agents: ReadonlyArray<string>
  /** Expected ms of a write with this replica as leader. */
  readonly costMillis?: number | undefined
  readonly version?: string | undefined
  /** The last log entry that it has applied. */
  readonly position?: number | undefined
  /** Log entries that the leader has applied and this replica has not. The two readings are up to about a second apart. */
  readonly lag?: number | undefined
}

/** One group of the engine. */
export interface GroupView {
  readonly group: string
  readonly leader: string | undefined
  readonly term: number | undefined
  /** Sorted by id, those without a vote last; empty when no agent has ever seen the group. */
  readonly replicas: ReadonlyArray<ReplicaView>
  /** Foreign replicas: agents beside a replica of another engine cluster that has a group of the same name. */
  readonly strangers: ReadonlyArray<{ readonly agent: string; readonly replica: string }>
}

/** The group as a part of the engine's reading. A replica that responds counts as current. */
export const replicaGroupOf = ({ group, leader, replicas }: GroupView): ReplicaGroup => ({
  kind: "group",
  name: group,
  rule: "quorum",
  leader,
  copies: replicas.map(({ answers, id, role }) => ({
    member: id,
    canLead: role !== "nonVoter",
    state: answers === undefined ? "unknown" : answers ? "current" : "down"
  }))
})

interface Reading {
  readonly agent: string
  readonly observation: GroupObservation
}

/** Every group that an agent sees, by name. */
export const viewGroups = (
  observations: ReadonlyArray<{ readonly agent: string; readonly groups: ReadonlyArray<GroupObservation> }>,
  healths: Healths
): ReadonlyArray<GroupView> => {
  const readings = Map.groupBy(
    observations.flatMap(({ agent, groups }) => groups.map((observation): Reading => ({ agent, observation }))),
    ({ observation }) => observation.group
  )
  return [...readings]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([group, found]) => viewGroup(group, found, healths))
}

/** Replicas of unknown reachability, each listed once with one of its groups. */
export const unknownReplicas = (
  groups: ReadonlyArray<GroupView>
): ReadonlyArray<{ readonly group: string; readonly replica: ReplicaName }> => {
  const unknown = new Map<string, { readonly group: string; readonly replica: ReplicaName }>()
  for (const { group, replicas } of groups)
    for (const { address, answers, id } of replicas)
      if (answers === undefined) unknown.set(replicaKey({ id, address }), { group, replica: { id, address } })
  return [...unknown.values()]
}

const viewGroup = (group: string, readings: ReadonlyArray<Reading>, healths: Healths): GroupView => {
  const [store = [], ...otherClusters] = clustersIn(readings)
  const best = bestOf(store)
  const beside = Map.groupBy(store, ({ observation }) => observation.self)
  const ofLeader = beside.get(best?.leader)?.map(({ observation }) => observation) ?? []
  const costs = ofLeader.find((observation) => observation.costs !== undefined)?.costs
  const written = ofLeader.find(({ trouble }) => trouble === undefined)?.applied

  const viewReplica = ({ address, id }: ReplicaName, role: ReplicaView["role"]): ReplicaView => {
    const health = healths.get(replicaKey({ id, address }))
    const there = beside.get(id) ?? []
    const { applied, version } = there.find(({ observation }) => observation.trouble === undefined)?.observation ?? {}
    return {
      id,
      address,
      role,
      answers: health?.answers,
      detail: health?.detail,
      isTimeout: health?.isTimeout,
      agents: there.map(({ agent }) => agent).toSorted(),
      costMillis: costs?.[id],
      version,
      position: applied,
      lag: written === undefined || applied === undefined ? undefined : Math.max(0, written - applied)
    }
  }
  return {
    group,
    leader: best?.leader,
    term: best?.term,
    replicas: [
      ...(best?.voters ?? []).map((voter) => viewReplica(voter, voter.id === best?.leader ? "leader" : "voter")),
      ...(best?.nonVoters ?? []).map((replica) => viewReplica(replica, "nonVoter"))
    ],
    strangers: otherClusters
      .flat()
      .map(({ agent, observation }) => ({ agent, replica: observation.self ?? "" }))
      .toSorted((a, b) => (a.agent < b.agent ? -1 : 1))
  }
}

/**
 * Groups the readings by cluster: two that name a common replica belong together. The cluster with most agents comes
 * first.
 */
const clustersIn = (readings: ReadonlyArray<Reading>): ReadonlyArray<ReadonlyArray<Reading>> => {
  const clusters: Array<{ readonly replicas: Set<string>; readonly readings: Array<Reading> }> = []
  for (const reading of readings.toSorted((a, b) => (a.agent < b.agent ? -1 : 1))) {
    const { observation } = reading
    if (ownReplica(observation) === undefined) continue
    const replicas = [...observation.voters, ...observation.nonVoters].map(replicaKey)
    const store = clusters.find((known) => replicas.some((replica) => known.replicas.has(replica)))
    if (store === undefined) clusters.push({ replicas: new Set(replicas), readings: [reading] })
    else {
      store.readings.push(reading)
      for (const replica of replicas) store.replicas.add(replica)
    }
  }
  return clusters.toSorted((a, b) => b.readings.length - a.readings.length).map(({ readings: found }) => found)
}

/**
 * Prefers a fresh reading, then one that names a leader, then the highest term, then the leader's own. A partitioned
 * node names no leader, in ever higher terms.
 */
const bestOf = (readings: ReadonlyArray<Reading>): GroupObservation | undefined => {
  const best = readings
    .map(({ observation }) => observation)
    .reduce<GroupObservation | undefined>(
      (best, next) => (best === undefined || outranks(rank(next), rank(best)) ? next : best),
      undefined
    )
  // An old observation still gives the replicas, but not the current leader.
  if (best?.trouble === undefined) return best
  const { leader: _leader, ...remembered } = best
  return remembered
}

/** Compares two lists of scores, the most important score first. */
export const outranks = (one: ReadonlyArray<number>, other: ReadonlyArray<number>): boolean => {
  const differs = one.findIndex((value, index) => value !== other[index])
  return differs >= 0 && (one[differs] ?? 0) > (other[differs] ?? 0)
}

const rank = ({ leader, self, term = 0, trouble }: GroupObservation): ReadonlyArray<number> => [
  trouble === undefined ? 1 : 0,
  leader === undefined ? 0 : 1,
  term,
  leader === self ? 1 : 0
]
