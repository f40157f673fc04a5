/** What drains mean for a snapshot. */
import { type ClusterSnapshot, mustBeEmptied } from "@coterie/rebalancer/core/planner/snapshot"

/** The snapshot with these nodes `draining`. A node that is dead or removed stays so. */
export const withDrains = (snapshot: ClusterSnapshot, drained: ReadonlyArray<string>): ClusterSnapshot => ({
  ...snapshot,
  nodes: snapshot.nodes.map((node) =>
    drained.includes(node.id) && !mustBeEmptied(node.condition)
      ? Object.assign({}, node, { condition: "draining" as const })
      : node
  )
})

/** How many copies of shards the node has. */
export const copiesOn = ({ nodes, shards }: ClusterSnapshot, node: string): number => {
  const index = nodes.findIndex(({ id }) => id === node)
  return index < 0 ? 0 : shards.replicas.reduce((sum, owner) => sum + (owner === index ? 1 : 0), 0)
}

/** Whether a node that must be emptied still has a copy. */
export const isEmptying = ({ nodes, shards }: ClusterSnapshot): boolean =>
  nodes.some(({ condition }, index) => mustBeEmptied(condition) && shards.replicas.includes(index))
