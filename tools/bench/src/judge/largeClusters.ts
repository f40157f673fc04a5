/** Clusters of 100,000 replicas are too large for the solver, so their moved load is compared with a lower bound. */
import type { ClusterSnapshot } from "@coterie/rebalancer"

import { carryOut } from "../planner/clusterState.ts"
import { skewedCluster, withDimensions } from "../planner/skewedCluster.ts"
import { at, sum } from "./Cluster.ts"
import type { Planner } from "./judge.ts"

export interface LargeVerdict {
  readonly name: string
  readonly moves: number
  /** The moved load, as a multiple of the lower bound. */
  readonly ratio: number
}

/** Each cluster first balances its skewed load, and then takes in ten new nodes. */
export const judgeLargeClusters = (planner: Planner): ReadonlyArray<LargeVerdict> =>
  [1, 3].flatMap((width) =>
    [1, 3].flatMap((copies) => {
      const skewed = withDimensions(skewedCluster({ shards: Math.ceil(100_000 / copies), nodes: 100, copies }), width)
      const { end, ...balancing } = planUntilRest(planner, skewed)
      const added = end.nodes.slice(0, 10).map((node) => Object.assign({}, node, { id: `new ${node.id}` }))
      const { moves, ratio } = planUntilRest(planner, { ...end, nodes: [...end.nodes, ...added] })
      const shape = `dimensions: ${width}, copies: ${copies}`
      return [
        { name: `skewed, ${shape}`, ...balancing },
        { name: `new nodes, ${shape}`, moves, ratio }
      ]
    })
  )

const planUntilRest = ({ planShards }: Planner, start: ClusterSnapshot) => {
  const width = start.dimensions.length
  let end = start
  let moves = 0
  let load = 0
  for (let plan = planShards(end); plan.moves.length > 0; plan = planShards(end)) {
    for (const { kind, shard } of plan.moves)
      if (kind === "replica") load += sum([...start.shards.load.subarray(shard * width, (shard + 1) * width)])
    moves += plan.moves.length
    end = carryOut(end, plan.moves)
  }
  return { end, moves, ratio: load / lowerBound(start, end) }
}

/**
 * In each dimension, the load above the level of the fullest node of `end` must leave, and the load that is missing
 * below the level of its emptiest node must arrive.
 */
const lowerBound = (start: ClusterSnapshot, end: ClusterSnapshot): number =>
  sum(
    start.dimensions.map((_, d) => {
      const capacities = start.nodes.map(({ capacity }) => capacity?.[d] ?? 1)
      const levels = loadsIn(end, d).map((load, node) => load / at(capacities, node))
      const beyond = (level: number, sign: 1 | -1) =>
        sum(loadsIn(start, d).map((load, node) => Math.max(0, sign * (load - level * at(capacities, node)))))
      return Math.max(beyond(Math.max(...levels), 1), beyond(Math.min(...levels), -1))
    })
  )

const loadsIn = ({ dimensions, nodes, shards }: ClusterSnapshot, d: number): ReadonlyArray<number> => {
  const loads = nodes.map(() => 0)
  for (const [row, node] of shards.replicas.entries())
    loads[node] = at(loads, node) + (shards.load[Math.floor(row / shards.copies) * dimensions.length + d] ?? 0)
  return loads
}
