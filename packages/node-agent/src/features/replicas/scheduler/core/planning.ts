/** Turns the cluster's status into the planner's input, and the planner's output into moves of replicas. */
import type { ConsideredMove, ExplainedPlan, SnapshotInput } from "@coterie/rebalancer"
import type { ReplicaMoveCause } from "@coterie/rebalancer/replicas"

import type { NodeStatus } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import { groupToShed, roomOf, sizeOf } from "./diskRoom.ts"
import { failedTargets, makeTargetFilter, openMoves, penaltyOf, takesReplicas, unwantedOn } from "./filters.ts"
import type { ClusterStatus, PlannedMove, ReplicaPlan } from "./Round.ts"
import { oldestVersionIn } from "./versions.ts"

/**
 * The planner empties whole nodes. So a replica that must leave a full disk is shown on a draining node of its own. No
 * node's id has a space.
 */
const exitOf = (node: string): string => `${node} exit`
const nodeAt = (id: string): string => id.replace(/ exit$/, "")

/** By group, the nearly full node that it must leave. That holds until its move is done. */
const sheddingOf = (cluster: ClusterStatus): ReadonlyMap<string, string> => {
  const groups = [...cluster.groups.values()]
  const nodes = [...cluster.nodes.values()]
  const moves = openMoves(cluster)
  const room = roomOf(cluster.nodes, moves)
  const takers = nodes.filter(takesReplicas).map(({ id }) => id)
  const shed = new Map<string, string>()
  for (const node of nodes.filter(({ isDrained }) => !isDrained)) {
    const leaving = moves.find(({ from }) => from === node.id)?.group
    const mayGo = (group: CoordinatedGroup) =>
      leaving === undefined
        ? group.isSettled &&
          !shed.has(group.group) &&
          takers.some((id) => !nodesOf(group).includes(id) && (room.get(id) ?? Infinity) >= sizeOf(group))
        : group === leaving
    const group = groupToShed(node, groups, mayGo)
    if (group !== undefined) shed.set(group.group, node.id)
  }
  return shed
}

/**
 * A voter is dead on its own, not with its node: a dead agent may be beside a living replica. So dead voters are simply
 * left out.
 */
export const snapshotInput = (cluster: ClusterStatus): SnapshotInput => {
  const groups = [...cluster.groups.values()].filter((group) => nodesOf(group).length > 0)
  const kinds = [
    ...new Set(groups.flatMap(({ replicas }) => replicas.flatMap(({ load = {} }) => Object.keys(load))))
  ].toSorted()
  const unlisted = new Set(groups.flatMap(nodesOf).filter((id) => !cluster.nodes.has(id)))
  const shed = sheddingOf(cluster)
  const placeOf = (group: string, node: string) => (shed.get(group) === node ? exitOf(node) : node)
  const full = new Set(shed.values())
  const nodes = [...cluster.nodes.values()].flatMap((node) =>
    full.has(node.id) ? [plannerNode(node), exitNode(node)] : [plannerNode(node)]
  )
  const planned = new Set(groups)
  return {
    dimensions: ["replicas", ...kinds.map((kind) => `load ${kind}`)],
    nodes: [...nodes, ...[...unlisted].map((id) => ({ id, condition: untouched }))],
    shards: groups.map((group) => ({
      name: group.group,
      replicas: nodesOf(group).map((node) => placeOf(group.group, node)),
      wanted: wantedOfUs(group),
      load: [1, ...kinds.map((kind) => meanLoad(group, kind))]
    })),
    pending: openMoves(cluster)
      .filter(({ group }) => planned.has(group))
      .map(({ from, group: { group }, to }) => ({
        shard: group,
        from: from === undefined ? from : placeOf(group, from),
        to
      })),
    resting: groups.filter(({ isSettled, progress }) => !isSettled || progress !== undefined).map(({ group }) => group)
  }
}

const exitNode = (node: NodeStatus) => plannerNode({ ...node, id: exitOf(node.id), isDrained: true })

/** The planner leaves such a node's replicas where they are, and gives it none. */
const untouched = "suspect" as const

const plannerNode = (node: NodeStatus): SnapshotInput["nodes"][number] => ({
  id: node.id,
  condition: node.isDrained ? "draining" : takesReplicas(node) ? "active" : untouched,
  ...(node.zone !== undefined && { domains: [node.zone] })
})

/** In order of name, so that a change of leader is no reason to plan again. */
export const nodesOf = ({ voters }: CoordinatedGroup): ReadonlyArray<string> =>
  [...new Set(voters.flatMap(({ isDead, node }) => (isDead ? [] : (node ?? []))))].toSorted()

/** Voters that are not ours, or share a node, count towards the wanted number, and the planner does not see them. */
const wantedOfUs = (group: CoordinatedGroup): number => {
  const ours = nodesOf(group).length
  const unseen = group.voters.filter(({ isDead }) => !isDead).length - ours
  return group.wanted === undefined ? ours : Math.max(1, group.wanted - unseen)
}

const meanLoad = ({ replicas, voters }: CoordinatedGroup, kind: string): number => {
  const loads = replicas.flatMap(({ load, name }) =>
    voters.some((voter) => voter.name === name) ? (load?.[kind] ?? []) : []
  )
  return loads.length === 0 ? 0 : loads.reduce((sum, load) => sum + load, 0) / loads.length
}

/** What speaks against each move that the planner considers. */
export const penaltiesFor = ({ shards }: SnapshotInput, cluster: ClusterStatus): ((move: ConsideredMove) => number) => {
  const filter = makeTargetFilter(cluster)
  const groups = shards.map(({ name = "", replicas }) => (replicas.length > 0 ? cluster.groups.get(name) : undefined))
  const sizes = groups.map((group) => (group === undefined ? 0 : sizeOf(group)))
  const exits = new Set(shards.flatMap(({ replicas }) => replicas.filter((id) => id !== nodeAt(id))))
  const real = (id: string) => (exits.has(id) ? nodeAt(id) : id)
  return ({ arriving, from, isRepair, replicas, shard, to }) =>
    penaltyOf(
      filter({
        group: groups[shard],
        wanted: shards[shard]?.wanted ?? 0,
        profile: cluster.entries?.get(shards[shard]?.name ?? "")?.group?.profile,
        replicas: replicas.map(real),
        from: from === undefined ? from : real(from),
        to,
        isRepair,
        arrivingBytes: () => arriving().reduce((sum, other) => sum + (sizes[other] ?? 0), 0)
      })
    )
}

/** All that `penaltiesFor` reads beyond the planner's input. */
export const penaltyInputs = (cluster: ClusterStatus): unknown => {
  const room = [...roomOf(cluster.nodes, openMoves(cluster))]
  const sizes = room.length === 0 ? [] : [...cluster.groups.values()].map(sizeOf)
  const unwanted = [...cluster.groups.values()].flatMap(unwantedOn).map(({ group, name }) => [group, name])
  const { slowdownMax, version } = cluster.roundTrips ?? {}
  const profiles = [...cluster.nodes.values()].map((node) => [node.profiles, node.programs])
  const releases = [...cluster.groups.values()].map(oldestVersionIn)
  return [room, sizes, unwanted, profiles, releases, failedTargets(cluster), version, slowdownMax]
}

/** `locality` places the leaders, so the plan's moves of leaders are ignored. */
export const replicaPlan = (plan: ExplainedPlan, input: SnapshotInput, cluster: ClusterStatus): ReplicaPlan => {
  const freeGroup = (shard: number) => {
    const group = cluster.groups.get(input.shards[shard]?.name ?? "")
    const isFree = group?.wanted !== undefined && group.moves.length === 0
    return isFree && !cluster.beginning.has(group.group) ? group : undefined
  }
  const moves = new Map<string, PlannedMove>()
  const adds = plan.moves.filter(({ from }) => from === undefined)
  for (const { cause, from, kind, shard, to } of [...adds, ...plan.moves]) {
    const group = freeGroup(shard)
    if (group === undefined || kind !== "replica" || moves.has(group.group)) continue
    const why = from === undefined ? whyAdded(group) : whyMoved(from, cause)
    moves.set(group.group, { group: group.group, to, ...why })
  }
  const shed = sheddingOf(cluster)
  return {
    moves: new Map([...moves].filter(mayBegin(moves, shed, cluster))),
    shed,
    drops: new Map(
      (plan.drops ?? []).toReversed().flatMap(({ node, shard }) => {
        const group = freeGroup(shard)
        return group === undefined ? [] : [[group.group, nodeAt(node)] as const]
      })
    ),
    stranded: new Set(plan.stranded.flatMap(({ shard }) => freeGroup(shard)?.group ?? []))
  }
}

const causes: Readonly<Record<string, ReplicaMoveCause>> = { draining: "draining", domain: "zone" }

/** The stored causes have none for a full disk, so such a move counts as `balance`. */
const whyMoved = (from: string, cause: string): Pick<PlannedMove, "cause" | "from"> =>
  from === nodeAt(from) ? { from, cause: causes[cause] ?? "balance" } : { from: nodeAt(from), cause: "balance" }

/**
 * Only a group that lacks a voter cannot wait for a new node's round trips. Balancing turns to a failed target when
 * nothing else is left.
 */
const mayBegin = (moves: ReplicaPlan["moves"], shed: ReadonlyMap<string, string>, cluster: ClusterStatus) => {
  const failed = failedTargets(cluster)
  const hasOthers = [...moves.values(), ...openMoves(cluster)].some(({ to }) => !failed.includes(to))
  return ([group, { cause, to }]: readonly [string, PlannedMove]): boolean => {
    if (cause === "dead" || cause === "missing") return true
    if (cluster.roundTrips?.isStarting === true) return false
    if (cause !== "balance" || shed.has(group)) return true
    return !hasOthers || !failed.includes(to)
  }
}

const whyAdded = ({ voters }: CoordinatedGroup): Pick<PlannedMove, "cause" | "from"> => {
  const dead = voters.find(({ isDead }) => isDead)
  return dead === undefined ? { cause: "missing" } : { from: dead.node, cause: "dead" }
}
