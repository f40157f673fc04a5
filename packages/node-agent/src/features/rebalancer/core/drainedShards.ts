/** What drains mean for a snapshot. */
import { fewOf } from "@coterie/election/rules"
import { type ClusterSnapshot, mustBeEmptied } from "@coterie/rebalancer/internal/core/snapshot"

/** How many copies of shards the node has. */
export const copiesOn = ({ nodes, shards }: ClusterSnapshot, node: string): number => {
  const index = nodes.findIndex(({ id }) => id === node)
  return index < 0 ? 0 : shards.replicas.reduce((sum, owner) => sum + (owner === index ? 1 : 0), 0)
}

/** Whether the placement has other nodes, and none of them could take a shard. */
export const isLastNode = ({ nodes }: ClusterSnapshot, node: string, leaving: ReadonlySet<string>): boolean => {
  const able = nodes.filter(({ condition, id }) => !mustBeEmptied(condition) && !leaving.has(id))
  return nodes.length > 1 && able.length === 1 && able[0]?.id === node
}

/** A shard that should move and has nowhere to go. */
interface Stranded {
  readonly shard: number
  readonly name?: string
  readonly node: string | undefined
}

/**
 * The node's shards of which every other node that stays has a copy already. Cheaper than a plan, which also knows
 * limits and pins.
 */
export const strandedOn = ({ nodes, shards }: ClusterSnapshot, node: string): ReadonlyArray<Stranded> => {
  const index = nodes.findIndex(({ id }) => id === node)
  const others = nodes.flatMap(({ condition }, at) => (at === index || mustBeEmptied(condition) ? [] : [at]))
  if (index < 0 || others.length >= shards.copies) return []
  return Array.from({ length: shards.count }, (_, shard) => ({ shard, node })).filter(({ shard }) => {
    const owners = new Set(shards.replicas.slice(shard * shards.copies, (shard + 1) * shards.copies))
    return owners.has(index) && others.every((other) => owners.has(other))
  })
}

/** One sentence, or none if no shard is stranded. */
export const describeStranded = (stranded: ReadonlyArray<Stranded>): ReadonlyArray<string> => {
  const shards = stranded.map(({ name, node, shard }) => `shard ${name ?? shard} of ${node ?? "no node"}`)
  return shards.length === 0 ? [] : [`no node can take ${fewOf(shards)}: add a node, or undrain one`]
}
