/** The control state as a planner sees it, and a planner's moves as the control state needs them. */
import type { ShardMove } from "../../../planner/core/model/plan.ts"
import {
  accepts,
  type ClusterSnapshot,
  makeSnapshot,
  type NodeCondition,
  type SnapshotNode
} from "../../../planner/core/model/snapshot.ts"
import type { PlannedMove } from "../../../sweep/core/plannedMove.ts"
import type { ControlState } from "./controlState.ts"
import { compareIds } from "./order.ts"
import { groupIds } from "./routing.ts"
import type { NodeState } from "./topology.ts"

/** What is known about the nodes besides the control state. */
export interface NodeObservations {
  /** Each node's load as one number; a node without one did not report. */
  readonly scores: ReadonlyMap<string, number>
  /** Members that died or left. */
  readonly gone: ReadonlySet<string>
}

/** A snapshot whose shards are the groups, with the way back. */
export interface ControlView {
  readonly snapshot: ClusterSnapshot
  /**
   * The groups whose lead changes hands, one move each: what else a planner may want, the control state has no move
   * for.
   */
  readonly toPlannedMoves: (moves: ReadonlyArray<ShardMove>) => ReadonlyArray<PlannedMove>
}

const conditions: Readonly<Record<NodeState, NodeCondition>> = {
  joining: "joining",
  learner: "joining",
  active: "active",
  draining: "draining",
  decommissioned: "removed"
}

/**
 * Groups are what moves, so they are the snapshot's shards, ascending. A group without shards is left out, as is one
 * whose leader is unknown: somebody may lead it. A node that leads or reports without being in the topology counts as
 * removed.
 */
export const viewControlState = (
  { routing, topology }: ControlState,
  { gone, scores }: NodeObservations
): ControlView => {
  const lowestShard = new Map<number, number>()
  routing.shards.forEach((group, shard) => {
    if (!lowestShard.has(group)) lowestShard.set(group, shard)
  })
  const shardsOf = new Map<number, number>()
  for (const group of routing.shards) shardsOf.set(group, (shardsOf.get(group) ?? 0) + 1)

  const led = groupIds(routing).flatMap((id) => {
    const { leader, members = [] } = routing.groups.get(id) ?? {}
    const shard = lowestShard.get(id)
    return leader === undefined || shard === undefined ? [] : [{ id, leader, members, shard }]
  })
  const known = new Set([...topology.nodes.keys(), ...scores.keys()])
  const nodes = [...known].toSorted(compareIds).map((id): SnapshotNode => {
    const state = topology.nodes.get(id)?.state
    const condition = state === undefined ? "removed" : gone.has(id) ? "dead" : conditions[state]
    return { id, condition, score: scores.get(id) }
  })
  const mayLead = new Set(nodes.filter(({ condition }) => accepts(condition)).map(({ id }) => id))
  return {
    snapshot: makeSnapshot({
      dimensions: ["shards"],
      nodes,
      shards: led.map(({ id, leader, members }) => ({
        replicas: [leader, ...members.filter((member) => member !== leader && mayLead.has(member))],
        load: [shardsOf.get(id) ?? 0]
      }))
    }),
    toPlannedMoves: (moves) => {
      const moved = new Set<number>()
      return moves.flatMap(({ from, shard, to }) => {
        const group = led[shard]
        if (group === undefined || group.leader !== from || moved.has(shard)) return []
        moved.add(shard)
        return [{ shard: group.shard, source: from, target: to, group: group.id }]
      })
    }
  }
}
