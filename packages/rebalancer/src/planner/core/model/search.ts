/** All phases of the search share one goal, one budget, and one way to find the best node for a copy. */
import { firstLoadOf, fullness, type Layout, loadsOf } from "./layout.ts"
import { mayHold } from "./rules.ts"
import type { PlannerSettings } from "./settings.ts"

/** One search over a layout. */
export interface Search {
  readonly layout: Layout
  /** The ratio that no node should exceed. */
  readonly goal: number
  /** Loads that may still be compared; below 0 every phase ends. */
  effort: number
  /** State of the random numbers. */
  seed: number
  /** Open nodes below their fair share, as of the last scan. In a large cluster, new homes come from these. */
  roomy: Int32Array
}

/** A search that has all of its effort left. */
export const startSearch = (layout: Layout, { effort, seed, settle }: PlannerSettings): Search => ({
  layout,
  goal: 1 + settle,
  effort,
  seed,
  roomy: new Int32Array()
})

/** Clusters of up to this many nodes are searched whole; larger ones by samples. */
const nodesSearchedWhole = 48

/** A whole number from 0 to below `limit` (mulberry32). */
export const randomBelow = (search: Search, limit: number): number => {
  search.seed = (search.seed + 0x6d2b79f5) | 0
  let mixed = Math.imul(search.seed ^ (search.seed >>> 15), 1 | search.seed)
  mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
  return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 4_294_967_296) * limit)
}

/** Looks again for nodes with room. */
export const findRoomy = (search: Search): void => {
  const { layout } = search
  const found: Array<number> = []
  for (let node = 0; node < layout.nodes; node++) {
    if (layout.open[node] === 1 && fullness(layout, node) < 1) found.push(node)
  }
  search.roomy = Int32Array.from(found)
  search.effort -= layout.nodes * layout.dimensions
}

/** Nodes worth trying: all of a small cluster, `samples` roomy ones of a large one. */
export const candidates = (search: Search, samples: number): Int32Array => {
  const { layout, roomy } = search
  if (layout.nodes <= nodesSearchedWhole) return Int32Array.from({ length: layout.nodes }, (_, node) => node)
  const from = roomy.length > 0 ? roomy : undefined
  return Int32Array.from({ length: samples }, () =>
    from === undefined ? randomBelow(search, layout.nodes) : from[randomBelow(search, from.length)]!
  )
}

/**
 * The node that suffers least from the copy, or -1 when none may hold it; in a large cluster the best of `samples`
 * roomy ones, or with `Infinity` of all.
 */
export const bestHome = (search: Search, row: number, samples: number, allows = mayHold): number => {
  const { layout, roomy } = search
  const isSmall = layout.nodes <= nodesSearchedWhole || roomy.length === 0 || samples === Infinity
  const tries = isSmall ? layout.nodes : samples
  let best = -1
  let least = Infinity
  for (let index = 0; index < tries; index++) {
    const node = isSmall ? index : roomy[randomBelow(search, roomy.length)]!
    const burden = burdenOf(layout, row, node)
    if (burden > least || (burden === least && layout.held[node]! >= layout.held[best]!)) continue
    if (!allows(layout, row, node)) continue
    least = burden
    best = node
  }
  search.effort -= tries * layout.dimensions
  return best
}

/**
 * How much worse the copy makes the node: the growth of the sum of its ratios' eighth powers. A steep norm, so the
 * fullest dimension decides and the others break ties, which fits copies into nodes whose load has another shape.
 */
const burdenOf = (layout: Layout, row: number, node: number): number => {
  const { dimensions, load, perShare } = layout
  const loads = loadsOf(layout, row)
  const from = firstLoadOf(layout, row)
  const to = node * dimensions
  let burden = 0
  for (let d = 0; d < dimensions; d++) {
    const before = load[to + d]! * perShare[to + d]!
    const after = before + loads[from + d]! * perShare[to + d]!
    burden += eighthPower(after) - eighthPower(before)
  }
  return burden
}

/** Unlike `**`, multiplication gives the same bits on every machine. */
export const eighthPower = (ratio: number): number => {
  const square = ratio * ratio
  const fourth = square * square
  return fourth * fourth
}
