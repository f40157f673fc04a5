/** Clusters for the planner's benchmark: the same for the same size, on every machine. */
import type { ClusterSnapshot } from "@coterie/rebalancer"
import { seededRandom } from "@coterie/tools-wan/hub/seededRandom"

/** Size of a cluster. */
export interface ClusterSize {
  readonly shards: number
  readonly nodes: number
  /** Copies of each shard; from 2 on the nodes stand in five racks, and no rack holds two copies of a shard. */
  readonly copies: number
}

const dimensions = ["cpu", "bytes", "keys"]
const racks = 5

/**
 * Loads follow a power law in each of three dimensions independently, every second node is twice as large as the
 * others, and the first nodes have many times more shards than the last.
 */
export const skewedCluster = ({ copies, nodes, shards }: ClusterSize): ClusterSnapshot => {
  const random = seededRandom(42)
  const load = new Float64Array(shards * dimensions.length)
  for (let d = 0; d < dimensions.length; d++) {
    for (const [shard, rank] of shuffled(shards, random).entries()) {
      load[shard * dimensions.length + d] = 1000 / (rank + 1 + shards / 2000) ** 0.6
    }
  }
  const replicas = new Int32Array(shards * copies)
  for (let shard = 0; shard < shards; shard++) {
    const rack = Math.floor(random() * racks)
    for (let copy = 0; copy < copies; copy++) {
      const node = Math.floor(random() ** 1.3 * nodes)
      // Node n stands in rack n modulo 5: the nearest one in the rack that this copy belongs to.
      const shifted = copies === 1 ? node : node - (node % racks) + ((rack + copy) % racks)
      replicas[shard * copies + copy] = shifted < nodes ? shifted : shifted - racks
    }
  }
  return {
    dimensions,
    nodes: Array.from({ length: nodes }, (_, index) => ({
      id: `n${index}`,
      condition: "active",
      capacity: dimensions.map(() => 1 + (index % 2)),
      domains: copies > 1 ? [`rack ${index % racks}`] : []
    })),
    shards: { count: shards, copies, replicas, load }
  }
}

const shuffled = (count: number, random: () => number): Int32Array => {
  const order = Int32Array.from({ length: count }, (_, index) => index)
  for (let index = count - 1; index > 0; index--) {
    const other = Math.floor(random() * (index + 1))
    const a = order[index] ?? 0
    const b = order[other] ?? 0
    order[index] = b
    order[other] = a
  }
  return order
}

/** The same cluster with only its first kinds of load. */
export const withDimensions = ({ dimensions, nodes, shards }: ClusterSnapshot, width: number): ClusterSnapshot => ({
  dimensions: dimensions.slice(0, width),
  nodes: nodes.map((node) => Object.assign({}, node, node.capacity && { capacity: node.capacity.slice(0, width) })),
  shards: { ...shards, load: shards.load.filter((_, index) => index % dimensions.length < width) }
})
