/**
 * Combines what each node observes into the engine's groups. They have the model of an inspection, so the same rules
 * apply to both. Every agent gets the same result from the same observations.
 */
import type { ReplicaCopy, ReplicaGroup } from "@coterie/election"

import { colocatedMember, type Located } from "../../../core/colocatedMember.ts"
import type { EngineProblem } from "../../EngineSession.ts"
import type { AgentObservation, GroupObservation } from "../Observation.ts"

/**
 * A replica, with what only a poll knows of it. A poll cannot see a replica fall behind, so one that responds is
 * current.
 */
export interface PolledReplica extends ReplicaCopy {
  /** Why it is down, and whether that is a timeout. */
  readonly detail: string | undefined
  readonly isTimeout: boolean | undefined
  /** The engine's replication address; empty where it gives none. */
  readonly address: string
  /** Living agents beside it, sorted. */
  readonly agents: ReadonlyArray<string>
  /** Expected ms of a write with this replica as leader; undefined if that is unknown, or if it must not lead. */
  readonly costMillis: number | undefined
  readonly version: string | undefined
  /** The last log entry that it has applied. */
  readonly position: number | undefined
  /** Log entries that the leader has applied and this replica has not. The two readings are up to about a second apart. */
  readonly lag: number | undefined
}

/** A group, with what only a poll knows of it. Its `name` is its id among all engines. */
export interface PolledGroup extends ReplicaGroup {
  /** Sorted by name, those without a vote last; empty when no agent has ever seen the group. */
  readonly copies: ReadonlyArray<PolledReplica>
  /** Foreign replicas: agents beside a replica of another engine cluster that has a group of the same name. */
  readonly strangers: ReadonlyArray<{ readonly agent: string; readonly replica: string }>
}

/** The replica that leads. */
export const leaderOf = ({ copies, leader }: PolledGroup): PolledReplica | undefined =>
  copies.find(({ canLead, member }) => canLead && member === leader)

/**
 * The nodes that a replica belongs to, so that a drain of any of them covers it: its own name, and its live agents or
 * else the member beside it.
 */
export const nodesOfReplica = (members: ReadonlyArray<Located>) => {
  const beside = colocatedMember(members)
  return ({
    address,
    agents,
    member: id
  }: Pick<PolledReplica, "address" | "agents" | "member">): ReadonlyArray<string> => [
    id,
    ...(agents.length > 0 ? agents : [beside({ id, address })?.id ?? id])
  ]
}

/** The replica as `check` and `coterie engine` report it. */
export const replicaReport = (
  { leader }: PolledGroup,
  { address, canLead, lag, member, position, state, version }: PolledReplica
) =>
  ({
    id: member,
    address,
    role: canLead ? (member === leader ? "leader" : "voter") : "nonVoter",
    answers: state === "unknown" ? undefined : state !== "down",
    version,
    position,
    lag
  }) as const

/** A replica as the engine names it. */
export interface ReplicaName {
  readonly id: string
  readonly address: string
}

/** Whether a replica answers, and if not, why. */
export interface ReplicaHealth {
  readonly answers: boolean
  readonly detail?: string
  readonly isTimeout?: boolean
}

/** The health of a replica whose request has failed. */
export const failedWith = ({ detail, kind }: EngineProblem): ReplicaHealth => ({
  answers: false,
  detail,
  isTimeout: kind === "TimedOut"
})

/** By `replicaKey`; a replica that is not in it may answer or not. */
export type Healths = ReadonlyMap<string, ReplicaHealth>

/** Groups on the same nodes share their replicas; another engine may use the same ids, at other addresses. */
export const replicaKey = ({ address, id }: ReplicaName): string => `${id}\0${address}`

/** The replica that made this observation. */
export const ownReplica = ({
  nonVoters,
  self,
  voters
}: Pick<GroupObservation, "nonVoters" | "self" | "voters">): ReplicaName | undefined =>
  [...voters, ...nonVoters].find(({ id }) => id === self)

/** Whether the agent failed to read its engine, or one of its groups. */
export const hasProblem = ({ groups, trouble }: AgentObservation): boolean =>
  trouble !== undefined || groups.some((group) => group.trouble !== undefined)

/**
 * The health of the replicas beside the agents. A replica that shows any group is up. One that rejects the credentials
 * may be up for others.
 */
export const healthsIn = (observations: ReadonlyArray<AgentObservation>): Healths => {
  const healths = new Map<string, ReplicaHealth>()
  for (const observation of observations.flatMap(({ groups }) => groups)) {
    const replica = ownReplica(observation)
    if (replica === undefined || observation.trouble?.kind === "Unauthorized") continue
    const key = replicaKey(replica)
    if (observation.trouble === undefined || observation.awake === true) healths.set(key, { answers: true })
    else if (!healths.has(key)) healths.set(key, failedWith(observation.trouble))
  }
  return healths
}

interface Reading {
  readonly agent: string
  readonly observation: GroupObservation
}

/** Every group that an agent sees, by name. */
export const viewGroups = (
  observations: ReadonlyArray<{ readonly agent: string; readonly groups: ReadonlyArray<GroupObservation> }>,
  healths: Healths
): ReadonlyArray<PolledGroup> => {
  const readings = Map.groupBy(
    observations.flatMap(({ agent, groups }) => groups.map((observation): Reading => ({ agent, observation }))),
    ({ observation }) => observation.group
  )
  return [...readings]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([group, found]) => viewGroup(group, found, healths))
}

/** Placement gives this cost to a replica that must not lead. */
const barredCost = 1e9

const viewGroup = (group: string, readings: ReadonlyArray<Reading>, healths: Healths): PolledGroup => {
  const [store = [], ...otherClusters] = clustersIn(readings)
  const best = bestOf(store)
  const beside = Map.groupBy(store, ({ observation }) => observation.self)
  const ofLeader = beside.get(best?.leader)?.map(({ observation }) => observation) ?? []
  const costs = ofLeader.find((observation) => observation.costs !== undefined)?.costs
  const written = ofLeader.find(({ trouble }) => trouble === undefined)?.applied

  const viewReplica = ({ address, id }: ReplicaName, canLead: boolean): PolledReplica => {
    const health = healths.get(replicaKey({ id, address }))
    const cost = costs?.[id] ?? barredCost
    const there = beside.get(id) ?? []
    const { applied, version } = there.find(({ observation }) => observation.trouble === undefined)?.observation ?? {}
    return {
      member: id,
      address,
      canLead,
      state: health === undefined ? "unknown" : health.answers ? "current" : "down",
      detail: health?.detail,
      isTimeout: health?.isTimeout,
      agents: there.map(({ agent }) => agent).toSorted(),
      costMillis: cost < barredCost ? cost : undefined,
      version,
      position: applied,
      lag: written === undefined || applied === undefined ? undefined : Math.max(0, written - applied)
    }
  }
  return {
    kind: "group",
    name: group,
    rule: "quorum",
    leader: best?.leader,
    term: best?.term,
    copies: [
      ...(best?.voters ?? []).map((voter) => viewReplica(voter, true)),
      ...(best?.nonVoters ?? []).map((replica) => viewReplica(replica, false))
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
