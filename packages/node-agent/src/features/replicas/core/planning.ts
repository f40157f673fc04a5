/** Turns the picture into the planner's input, and the planner's output into moves of replicas. */
import type { ExplainedPlan, SnapshotInput } from "@coterie/rebalancer"
import type { ReplicaMoveCause } from "@coterie/rebalancer/replicas"

import { type GroupPicture, sourceOf } from "./picture.ts"
import type { NodePicture, Sources } from "./Sources.ts"

/** A move between nodes. For a dead voter, `from` is its node. */
export interface PlannedMove {
  readonly group: string
  readonly from?: string | undefined
  readonly to: string
  readonly cause: ReplicaMoveCause
}

/** At most one entry for each group, by its name. */
export interface ReplicaPlan {
  readonly moves: ReadonlyMap<string, PlannedMove>
  /** The node that should lose a surplus voter. */
  readonly drops: ReadonlyMap<string, string>
  /** Groups that need a new replica, and have no node for it. */
  readonly stranded: ReadonlySet<string>
}

/** The cluster at one moment. */
export interface Picture extends Sources {
  readonly groups: ReadonlyMap<string, GroupPicture>
  /** Moves whose first step is running, so that no report shows them yet. */
  readonly beginning: ReadonlyMap<string, PlannedMove>
}

const takesReplicas = ({ hasTurn, isDrained, isStopping, state }: NodePicture): boolean =>
  state === "up" && !isDrained && !hasTurn && !isStopping

/** A voter is dead on its own, not with its node: a dead agent may be beside a living replica. So dead voters are simply left out. */
export const snapshotInput = (picture: Picture): SnapshotInput => {
  const groups = [...picture.groups.values()].filter((group) => nodesOf(group).length > 0)
  const kinds = [
    ...new Set(groups.flatMap(({ replicas }) => replicas.flatMap(({ load = {} }) => Object.keys(load))))
  ].toSorted()
  const unlisted = new Set(groups.flatMap(nodesOf).filter((id) => !picture.nodes.has(id)))
  const nodes = [...picture.nodes.values()].map(plannerNode)
  return {
    dimensions: ["replicas", ...kinds.map((kind) => `load ${kind}`)],
    nodes: [...nodes, ...[...unlisted].map((id) => ({ id, condition: kept }))],
    shards: groups.map((group) => ({
      name: group.group,
      replicas: nodesOf(group),
      wanted: wantedOfUs(group),
      load: [1, ...kinds.map((kind) => meanLoad(group, kind))]
    })),
    pending: groups.flatMap(({ group, moves: [move] }) => {
      const { from, to } = move
        ? { from: sourceOf(move, picture), to: move.node }
        : (picture.beginning.get(group) ?? {})
      return to === undefined ? [] : [{ shard: group, from, to }]
    }),
    resting: groups
      .filter(({ isSettled, track }) => !isSettled || track !== undefined)
      .map(({ group }) => group)
  }
}

/** The planner leaves such a node's replicas where they are, and gives it none. */
const kept = "suspect" as const

const plannerNode = (node: NodePicture): SnapshotInput["nodes"][number] => ({
  id: node.id,
  condition: node.isDrained ? "draining" : takesReplicas(node) ? "active" : kept,
  ...(node.zone !== undefined && { domains: [node.zone] })
})

/** In order of name, so that a change of leader is no reason to plan again. */
const nodesOf = ({ voters }: GroupPicture): ReadonlyArray<string> =>
  [...new Set(voters.flatMap(({ isDead, node }) => (isDead ? [] : (node ?? []))))].toSorted()

/** Voters that are not ours, or share a node, count towards the wanted number, and the planner does not see them. */
const wantedOfUs = (group: GroupPicture): number => {
  const ours = nodesOf(group).length
  const unseen = group.voters.filter(({ isDead }) => !isDead).length - ours
  return group.wanted === undefined ? ours : Math.max(1, group.wanted - unseen)
}

const meanLoad = ({ replicas, voters }: GroupPicture, kind: string): number => {
  const loads = replicas.flatMap(({ load, name }) =>
    voters.some((voter) => voter.name === name) ? (load?.[kind] ?? []) : []
  )
  return loads.length === 0 ? 0 : loads.reduce((sum, load) => sum + load, 0) / loads.length
}

/** `locality` places the leaders, so the plan's moves of leaders are ignored. */
export const replicaPlan = (plan: ExplainedPlan, input: SnapshotInput, picture: Picture): ReplicaPlan => {
  const freeGroup = (shard: number) => {
    const group = picture.groups.get(input.shards[shard]?.name ?? "")
    const isFree = group?.wanted !== undefined && group.moves.length === 0
    return isFree && !picture.beginning.has(group.group) ? group : undefined
  }
  const moves = new Map<string, PlannedMove>()
  const adds = plan.moves.filter(({ from }) => from === undefined)
  for (const { cause, from, kind, shard, to } of [...adds, ...plan.moves]) {
    const group = freeGroup(shard)
    if (group === undefined || kind !== "replica" || moves.has(group.group)) continue
    const why = from === undefined ? whyAdded(group) : { from, cause: causes[cause] ?? "balance" }
    moves.set(group.group, { group: group.group, to, ...why })
  }
  return {
    moves,
    drops: new Map(
      (plan.drops ?? []).toReversed().flatMap(({ node, shard }) => {
        const group = freeGroup(shard)
        return group === undefined ? [] : [[group.group, node] as const]
      })
    ),
    stranded: new Set(plan.stranded.flatMap(({ shard }) => freeGroup(shard)?.group ?? []))
  }
}

const causes: Readonly<Record<string, ReplicaMoveCause>> = { draining: "draining", domain: "zone" }

const whyAdded = ({ voters }: GroupPicture): Pick<PlannedMove, "cause" | "from"> => {
  const dead = voters.find(({ isDead }) => isDead)
  return dead === undefined ? { cause: "missing" } : { from: dead.node, cause: "dead" }
}
