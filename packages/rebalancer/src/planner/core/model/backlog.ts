/** The work that a snapshot asks for, whatever the plan: nodes to empty, and replicas to add or drop. */
import { countCopies } from "./pending.ts"
import { type ClusterSnapshot, mustBeEmptied } from "./snapshot.ts"

/** The snapshot with these nodes `draining`. A node that is dead or removed stays so. */
export const withDrains = (snapshot: ClusterSnapshot, drained: ReadonlyArray<string>): ClusterSnapshot => ({
  ...snapshot,
  nodes: snapshot.nodes.map((node) =>
    drained.includes(node.id) && !mustBeEmptied(node.condition)
      ? Object.assign({}, node, { condition: "draining" as const })
      : node
  )
})

/** Whether a node that must be emptied still has a copy. */
export const hasNodeToEmpty = ({ nodes, shards }: ClusterSnapshot): boolean =>
  nodes.some(({ condition }, index) => mustBeEmptied(condition) && shards.replicas.includes(index))

/**
 * What a plan leaves undone because of `without`, as phrases such as "add a replica of shard 7". A shard that is moving
 * is not judged.
 */
export const listUndone = ({ pending = [], shards, without = [] }: ClusterSnapshot): ReadonlyArray<string> => {
  const { copies, count, names, replicas, wanted } = shards
  const moving = new Set(pending.map(({ shard }) => shard))
  const undone: Array<string> = []
  for (let shard = 0; shard < count; shard++) {
    const held = countCopies(replicas, copies, shard)
    const stated = wanted?.[shard] ?? 0
    const missing = (stated > 0 ? stated : Math.max(1, held)) - held
    if (missing === 0 || moving.has(shard)) continue
    const step = missing > 0 ? "add" : "drop"
    if (without.includes(`${step}s`)) undone.push(`${step} a replica of shard ${names?.[shard] ?? shard}`)
  }
  return undone
}
