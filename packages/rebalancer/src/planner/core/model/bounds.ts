/**
 * Computes lower bounds that hold for any plan. Shards cannot be split, so the largest ones set a minimum for the load
 * of the fullest node.
 */
import { firstLoadOf, type Layout, loadsOf } from "./layout.ts"

/**
 * Up to this many copies per node the pigeonhole bound is worth its sorting; beyond, copies are small and it is close
 * to 1.
 */
const copiesPerNodeMax = 64

/** Bounds by dimension, as parts of a fair share; 0 where there is no load. */
export interface Bounds {
  /** The fullest node carries at least this much, whatever the placement. */
  readonly fullest: Float64Array
  /** The same, from shards that have to share a node; a single huge shard, which burdens one node only, is left out. */
  readonly crowding: Float64Array
  /** The largest load of a shard that can be spread. */
  readonly largest: Float64Array
}

/** Finds the bounds of the cluster as it is. `largest` saves a pass over all shards when it is known. */
export const lowerBounds = (layout: Layout, largest: Float64Array = largestLoads(layout)): Bounds => {
  const { dimensions, home, leastPerShare, open, shareOfAll } = layout
  const openNodes = open.reduce((sum, flag) => sum + flag, 0)
  const bounds = { fullest: new Float64Array(dimensions), crowding: new Float64Array(dimensions), largest }
  for (let d = 0; d < dimensions; d++) {
    // The largest node is the kindest to any shard.
    const kindest = leastPerShare[d]!
    if (shareOfAll[d] === 0 || openNodes === 0) continue
    const isCoarse = home.length <= copiesPerNodeMax * openNodes
    bounds.crowding[d] = isCoarse ? pigeonhole(loadsIn(layout, d), openNodes) * kindest : 0
    bounds.fullest[d] = Math.max(1, bounds.crowding[d]!, largest[d]! * kindest)
  }
  return bounds
}

/** Loads of all copies that can be spread. */
const loadsIn = (layout: Layout, d: number): Float64Array => {
  const loads: Array<number> = []
  for (let row = 0; row < layout.home.length; row++) {
    const node = layout.home[row]!
    if (node >= 0 && layout.open[node] === 1) loads.push(loadsOf(layout, row)[firstLoadOf(layout, row) + d]!)
  }
  return Float64Array.from(loads)
}

/** The largest load of a shard that can be spread, by dimension. */
const largestLoads = ({ closing, copies, dimensions, home, lead, open, shards }: Layout): Float64Array => {
  const largest = new Float64Array(dimensions)
  for (let shard = 0; shard < shards; shard++) {
    for (let d = 0; d < dimensions; d++) {
      const load = lead[shard * dimensions + d]!
      if (load <= largest[d]!) continue
      const node = home[shard * copies]!
      if (node < 0 || open[node] === 1 || closing[node] === 1) largest[d] = load
    }
  }
  return largest
}

/** Of the `k * nodes + 1` largest loads, one node gets at least `k + 1`: no less than the smallest `k + 1` of them. */
const pigeonhole = (loads: Float64Array, nodes: number): number => {
  const sorted = loads.toSorted().toReversed()
  let bound = 0
  for (let k = 1; k * nodes < sorted.length; k++) {
    let sum = 0
    for (let index = k * nodes - k; index <= k * nodes; index++) sum += sorted[index]!
    if (sum > bound) bound = sum
  }
  return bound
}
