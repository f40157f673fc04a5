/**
 * Explains for `coterie why replicas` why nodes were passed over, and how much the distance between nodes slows a
 * group.
 */
import { fewOf } from "@coterie/election/rules"

import type { NodeStatus } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import { roomOf, sayDisk, takeUpToPercent } from "./diskRoom.ts"
import { makeTargetFilter, type Objection, openMoves, penaltyOf, runsProfile, takesReplicas } from "./filters.ts"
import { nodesOf } from "./planning.ts"
import { fastestQuorum, slowdown, unmeasuredLinks } from "./quorumTime.ts"
import type { ClusterStatus, ReplicaPlan } from "./Round.ts"

/** At most this many reasons are given. */
const reasonsMax = 8

export const explainTargets = (
  group: CoordinatedGroup,
  cluster: ClusterStatus,
  plan: ReplicaPlan
): ReadonlyArray<string> => {
  const replicas = nodesOf(group)
  if (replicas.length === 0) return []
  const move = openMoves(cluster).find((open) => open.group === group) ?? plan.moves.get(group.group)
  const cause = (group.moves[0] ?? cluster.beginning.get(group.group) ?? plan.moves.get(group.group))?.cause
  const isRepair = plan.stranded.has(group.group) || (cause !== undefined && cause !== "balance")
  const others = [...cluster.nodes.values()].filter(
    ({ id, isListed }) => isListed && id !== move?.to && !replicas.includes(id)
  )
  const filter = makeTargetFilter(cluster)
  // Without a move, any voter could be the one that goes.
  const sources = move === undefined ? replicas : [replicas.find((node) => node === move.from)]
  const reasonAgainst = (node: NodeStatus): string | undefined => {
    if (!takesReplicas(node)) return isRepair ? sayState(node) : undefined
    const { wanted = replicas.length } = group
    const [mildest] = sources
      .map((from) => ({
        objection: filter({ group, wanted, replicas, from, to: node.id, isRepair, arrivingBytes: () => 0 })
      }))
      .toSorted((one, other) => Math.sign(penaltyOf(one.objection) - penaltyOf(other.objection)) || 0)
    return mildest?.objection && sayObjection(mildest.objection, node, replicas, cluster)
  }
  const byReason = [...Map.groupBy(others, reasonAgainst)].flatMap(([reason, nodes]) => {
    const subject = `${fewOf(nodes.map(({ id }) => id))} ${nodes.length === 1 ? "is" : "are"}`
    return reason === undefined ? [] : `${subject} passed over: ${reason}`
  })
  return [...sayShedding(group, cluster, plan), ...byReason.slice(0, reasonsMax), ...sayCost(replicas, move, cluster)]
}

/** For each node that cannot take a replica of a new group, why it cannot. */
export const whyUnable = (profile: string, { nodes }: Pick<ClusterStatus, "nodes">): ReadonlyArray<string> => {
  const room = roomOf(nodes, [])
  const reasonAgainst = (node: NodeStatus): string | undefined => {
    if (!takesReplicas(node)) return sayState(node)
    if (!runsProfile(node, profile)) return "the profile or its program is missing"
    return node.disk !== undefined && (room.get(node.id) ?? 0) < 0 ? `the disk is ${sayDisk(node.disk)}` : undefined
  }
  const present = [...nodes.values()].filter(({ isListed }) => isListed)
  return [...Map.groupBy(present, reasonAgainst)]
    .flatMap(([reason, same]) => (reason === undefined ? [] : `${fewOf(same.map(({ id }) => id))}: ${reason}`))
    .slice(0, reasonsMax)
}

const sayState = ({ hasTurn, isDrained, isStopping, problem, state }: NodeStatus): string => {
  if (hasTurn || isStopping) return hasTurn ? "restarting" : "stopping"
  if (isDrained) return "drained"
  return problem === undefined ? state : `${state} (${problem})`
}

const sayObjection = (
  objection: Objection,
  { disk, failure, id }: NodeStatus,
  replicas: ReadonlyArray<string>,
  { roundTrips }: ClusterStatus
): string => {
  if (objection._tag === "failed") return `other nodes are tried first, because ${failure?.problem}`
  if (objection._tag === "wrongVersion") return objection.why
  if (objection._tag === "noProfile") return `it cannot run the profile ${objection.profile}`
  if (objection._tag === "occupied") return `it still has the replica ${objection.by}`
  if (objection._tag === "noRoom") {
    const room = `only ${sayBytes(Math.max(0, objection.roomBytes))} can be added before it is ${takeUpToPercent}% full`
    const need = objection.neededBytes === 0 ? "" : `the replica needs ${sayBytes(objection.neededBytes)}, but `
    return `${need}the disk is ${disk && sayDisk(disk)}, and ${room}`
  }
  const missing = roundTrips === undefined ? [] : unmeasuredLinks([...replicas, id], roundTrips)
  return missing.length > 0
    ? `waiting for the round trips of ${fewOf(missing)}`
    : `a write would take ${Math.round(objection.millis)} ms longer, and replicas.maxSlowdown is ${roundTrips?.slowdownMax} ms`
}

const sayBytes = (bytes: number): string =>
  bytes >= 2 ** 30 ? `${(bytes / 2 ** 30).toFixed(1)} GiB` : `${Math.ceil(bytes / 2 ** 20)} MiB`

const sayShedding = (
  { group }: CoordinatedGroup,
  { nodes }: ClusterStatus,
  { shed }: ReplicaPlan
): ReadonlyArray<string> => {
  const { disk, id } = nodes.get(shed?.get(group) ?? "") ?? {}
  return disk === undefined ? [] : [`its replica must leave ${id}, whose disk is ${sayDisk(disk)}`]
}

/** What the next move costs. Without a move, what a voter would save on a node in a zone that the group has already. */
const sayCost = (
  replicas: ReadonlyArray<string>,
  move: { readonly from?: string | undefined; readonly to: string } | undefined,
  { nodes, roundTrips: trips }: ClusterStatus
): ReadonlyArray<string> => {
  if (trips === undefined || unmeasuredLinks([...replicas, ...(move ? [move.to] : [])], trips).length > 0) return []
  const replaced = (from: string | undefined, to: string) => [
    ...replicas.filter((node) => node !== from && node !== to),
    to
  ]
  if (move !== undefined) {
    const millis = slowdown(replicas, replaced(move.from, move.to), trips)
    return millis > trips.slowdownMax ? [`after this move, a write takes ${Math.round(millis)} ms longer`] : []
  }
  const now = fastestQuorum(replicas, trips)
  const zonesOf = (ids: ReadonlyArray<string>) => new Set(ids.map((id) => nodes.get(id)?.zone ?? id)).size
  const crowded = [...nodes.values()]
    .filter((node) => takesReplicas(node) && !replicas.includes(node.id))
    .flatMap(({ id }) => replicas.map((from) => replaced(from, id)))
    .filter((voters) => zonesOf(voters) < zonesOf(replicas))
  const saved = now - crowded.reduce((least, voters) => Math.min(least, fastestQuorum(voters, trips)), now)
  const cost = saved > trips.slowdownMax ? `; spreading it over zones costs ${Math.round(saved)} ms of that` : ""
  return now > trips.slowdownMax ? [`its fastest quorum takes ${Math.round(now)} ms${cost}`] : []
}
