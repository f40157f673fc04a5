/**
 * Decides whether a node may take a replica, and rates the node as a place for it. The planner and `why replicas` both
 * use these functions.
 */
import type { ConsideredMove } from "@coterie/rebalancer"

import { isKept } from "../../model/core/lifecycle/ReplicaState.ts"
import type { ClusterState, NodeStatus } from "../../state/core/ClusterState.ts"
import { type CoordinatedGroup, sourceOf } from "../../state/core/groupStatus.ts"
import { type OpenMove, roomOf, sizeOf } from "./diskRoom.ts"
import { fastestQuorum, type RoundTrips, slowdown } from "./quorumTime.ts"
import type { ClusterStatus } from "./Round.ts"
import { versionMismatch } from "./versions.ts"

export const takesReplicas = ({ hasTurn, isDrained, isStopping, state }: NodeStatus): boolean =>
  state === "up" && !isDrained && !hasTurn && !isStopping

export const runsProfile = (node: NodeStatus | undefined, profile: string): boolean =>
  node?.profiles?.includes(profile) === true

export const openMoves = (cluster: ClusterStatus): ReadonlyArray<OpenMove> =>
  [...cluster.groups.values()].flatMap((group) => {
    const [move] = group.moves
    const { from, to } = move
      ? { from: sourceOf(move, cluster), to: move.node }
      : (cluster.beginning.get(group.group) ?? {})
    return to === undefined ? [] : [{ group, from, to }]
  })

/** Its move copies nothing, and so holds no other back. */
export const isStalled = ({ progress }: Pick<CoordinatedGroup, "progress">): boolean =>
  progress?.kind === "Blocked" || progress?.kind === "Unreadable"

/** A change to a group, which is undefined if it does not exist yet. */
export interface Candidate extends Pick<ConsideredMove, "from" | "isRepair" | "replicas" | "to"> {
  readonly group: CoordinatedGroup | undefined
  readonly wanted: number
  /** Only a group of the registry has one. */
  readonly profile?: string | undefined
  /** What the same plan already sends to the target. */
  readonly arrivingBytes: () => number
}

/** What speaks against a target, the gravest first. */
export type Objection =
  | { readonly _tag: "noProfile"; readonly profile: string }
  | { readonly _tag: "wrongVersion"; readonly why: string }
  | { readonly _tag: "noRoom"; readonly neededBytes: number; readonly roomBytes: number }
  /** The node still has a replica of the group that is broken, discarded or quarantined. */
  | { readonly _tag: "occupied"; readonly by: string; readonly isRepair: boolean }
  | { readonly _tag: "failed"; readonly rank: number }
  | { readonly _tag: "slower"; readonly millis: number; readonly steps: number }

/** Every failed target ranks behind every slow one. */
const failedPenalty = 1e9

export const penaltyOf = (objection: Objection | undefined): number => {
  if (objection === undefined) return 0
  if (objection._tag === "noRoom" || objection._tag === "noProfile" || objection._tag === "wrongVersion")
    return Infinity
  if (objection._tag === "occupied") return objection.isRepair ? failedPenalty / 2 : Infinity
  return objection._tag === "failed" ? failedPenalty + objection.rank : objection.steps
}

export type TargetFilter = (candidate: Candidate) => Objection | undefined

export const makeTargetFilter = (cluster: ClusterStatus): TargetFilter => {
  const room = roomOf(cluster.nodes, openMoves(cluster))
  const failed = failedTargets(cluster)
  const filterByDistance = cluster.roundTrips && makeDistanceFilter(cluster, cluster.roundTrips)
  return (candidate) => {
    const { group, isRepair, to = "" } = candidate
    const unable = unfitProgram(cluster.nodes.get(to), candidate) ?? lackOfRoom(room.get(to), candidate)
    if (unable !== undefined) return unable
    if (isRepair && failed.includes(to)) return { _tag: "failed", rank: failed.indexOf(to) }
    const by = group && unwantedOn(group).find(({ node }) => node === to)?.name
    return by === undefined ? filterByDistance?.(candidate) : { _tag: "occupied", by, isRepair }
  }
}

const unfitProgram = (node: NodeStatus | undefined, candidate: Candidate): Objection | undefined => {
  const { group, profile = group?.registered?.profile, to } = candidate
  if (profile === undefined || to === undefined) return undefined
  if (!runsProfile(node, profile)) return { _tag: "noProfile", profile }
  const why = versionMismatch(node, group)
  return why === undefined ? undefined : { _tag: "wrongVersion", why }
}

const lackOfRoom = (free: number | undefined, { arrivingBytes, group }: Candidate): Objection | undefined => {
  if (free === undefined) return undefined
  const neededBytes = group === undefined ? 0 : sizeOf(group)
  const roomBytes = free < neededBytes ? free : free - arrivingBytes()
  return roomBytes < neededBytes ? { _tag: "noRoom", neededBytes, roomBytes } : undefined
}

/** A node's agent reads one replica of a group, so a new one would hide a quarantined one from `recover`. */
export const unwantedOn = ({ states, replicas, voters }: CoordinatedGroup) =>
  replicas.filter(
    ({ isRunning, name }) =>
      (isRunning && isKept(states.get(name))) || voters.some((voter) => voter.name === name && voter.isDead)
  )

/** The one that failed longest ago comes first. */
export const failedTargets = ({ nodes }: ClusterState): ReadonlyArray<string> =>
  [...nodes.values()]
    .flatMap(({ failure, id }) => (failure === undefined ? [] : [{ id, at: failure.atMillis }]))
    .toSorted((one, other) => one.at - other.at)
    .map(({ id }) => id)

/** Many groups have their voters on the same nodes, so each change is computed once. */
const makeDistanceFilter = ({ nodes }: ClusterState, trips: RoundTrips): TargetFilter => {
  const takers = [...nodes.values()].filter(takesReplicas).map(({ id }) => id)
  const known = new Map<string, number>()
  const millisOf = ({ from, group, replicas, to, wanted }: Candidate, dead: ReadonlyArray<string>): number => {
    const after = [...replicas.filter((node) => node !== from), ...(to === undefined ? [] : [to])]
    // A surplus voter makes the quorum larger, so any drop is a gain. It is compared with the best drop instead.
    const without = (node: string) =>
      fastestQuorum(
        replicas.filter((other) => other !== node),
        trips
      )
    if (to === undefined) return fastestQuorum(after, trips) - Math.min(...replicas.map(without))
    if (group !== undefined) return slowdown([...replicas, ...dead], after, trips)
    if (after.length > 1) return fastestQuorum(after, trips)
    // The first replica of a new group needs a majority nearby.
    const others = takers.flatMap((node) => trips.between(after[0] ?? "", node) ?? [])
    return others.toSorted((one, other) => one - other)[Math.floor(wanted / 2) - 1] ?? 0
  }
  return (candidate) => {
    const { from, group, replicas, to, wanted } = candidate
    // A dead voter still shows where the quorum was.
    const dead = group?.voters.flatMap(({ isDead, node }) => (isDead ? (node ?? []) : [])) ?? []
    const key = [group === undefined ? wanted : "", from, to, ...replicas, "", ...dead].join(" ")
    const millis = known.get(key) ?? millisOf(candidate, dead.slice(0, Math.max(0, wanted - replicas.length)))
    known.set(key, millis)
    // Within one step the load decides, not the noise of a measurement.
    const steps = Math.ceil(millis / trips.slowdownMax) - 1
    return steps > 0 ? { _tag: "slower", millis, steps } : undefined
  }
}
