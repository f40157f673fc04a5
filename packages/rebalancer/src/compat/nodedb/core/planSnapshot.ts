/** The load planner of the `nodedbCompat` policy for any snapshot: each shard is a group of its own. */
import type { Plan } from "../../../planner/core/model/plan.ts"
import { accepts, type ClusterSnapshot } from "../../../planner/core/model/snapshot.ts"
import { type LoadPlanOptions, type NodeScore, planByScore } from "./loadPlan.ts"
import type { Group, RoutingTable } from "./routing.ts"
import { activeTopology } from "./topology.ts"

/** Plans by one number per node, and never asks what a move improves. */
export const planSnapshot = (snapshot: ClusterSnapshot, options: Omit<LoadPlanOptions, "weights">): Plan => {
  const active = snapshot.nodes.filter(({ condition }) => accepts(condition))
  const topology = activeTopology(active.map(({ id }) => ({ id, address: id })))
  const plan = planByScore(scoresOf(snapshot), { routing: routingOf(snapshot), topology }, options)
  if (plan._tag === "NoPlan") return { moves: [], rest: plan.reason }
  const moves = plan.moves.map(({ shard, source, target }) => ({
    shard,
    kind: hasCopy(snapshot, shard, target) ? ("leader" as const) : ("replica" as const),
    from: source,
    to: target,
    cause: "balance" as const
  }))
  return { moves, rest: undefined }
}

/** The nodes' own scores; where no node has one, the sum of their shards' load in the first dimension. */
const scoresOf = ({ dimensions, nodes, shards }: ClusterSnapshot): ReadonlyArray<NodeScore> => {
  const reported = nodes.flatMap(({ id, score }) => (score === undefined ? [] : [{ node: id, score }]))
  if (reported.length > 0) return reported
  const sums = new Float64Array(nodes.length)
  for (let shard = 0; shard < shards.count; shard++) {
    const leader = shards.replicas[shard * shards.copies] ?? -1
    if (leader >= 0) sums[leader] = (sums[leader] ?? 0) + (shards.load[shard * dimensions.length] ?? 0)
  }
  return nodes.map(({ id }, index) => ({ node: id, score: sums[index] ?? 0 }))
}

const routingOf = ({ nodes, shards }: ClusterSnapshot): RoutingTable => {
  const ids = Array.from({ length: shards.count }, (_, shard) => shard)
  const groups = ids.map((shard): [number, Group] => {
    const leader = nodes[shards.replicas[shard * shards.copies] ?? -1]?.id
    return [shard, { leader, members: leader === undefined ? [] : [leader], learners: [] }]
  })
  return { version: 1, groups: new Map(groups), shards: ids }
}

const hasCopy = ({ nodes, shards }: ClusterSnapshot, shard: number, node: string): boolean =>
  shards.replicas
    .subarray(shard * shards.copies, (shard + 1) * shards.copies)
    .some((index) => nodes[index]?.id === node)
