/** Finds the run of a node's shards that carries a given load and cuts the fewest ranges. */
import type { Layout } from "../model/layout.ts"

/** What goes from one node to another. */
export interface Flow {
  readonly from: number
  readonly to: number
  /** How many shards. */
  readonly count: number
  /** D: what they carry together. */
  readonly load: Float64Array
}

/**
 * A run that misses the load by a whole fair share is as bad as this many more ranges: single shards must make up for
 * it.
 */
const rangesPerMissedShare = 300

/**
 * The best stretch of `shards`, which are ascending and belong to the flow's source. Takes time in proportion to their
 * number.
 */
export const bestRun = (layout: Layout, shards: ReadonlyArray<number>, flow: Flow): ReadonlyArray<number> => {
  const axes = axesOf(layout, shards, flow)
  const ranges = addedRanges(layout, shards, flow)
  const scoreOf = (first: number, end: number): number =>
    rangesPerMissedShare * Math.hypot(...axes.map(({ sums, wanted }) => sums[end]! - sums[first]! - wanted)) +
    ranges(first, end)
  /** Whether the stretch carries as much as the flow, measured in the flow's direction. */
  const isEnough = (first: number, end: number): boolean =>
    axes.reduce((sum, { sums, wanted }) => sum + (sums[end]! - sums[first]! - wanted) * wanted, 0) >= -1e-12

  let best = { first: 0, end: 0, score: Infinity }
  let reach = 0
  for (let first = 0; first < shards.length; first++) {
    reach = Math.max(reach, first + 1)
    while (reach < shards.length && !isEnough(first, reach)) reach++
    const score = scoreOf(first, reach)
    if (score < best.score) best = { first, end: reach, score }
  }
  return shards.slice(best.first, best.end)
}

/** One kind of load in fair shares: running totals over the shards, and how much the flow has. */
interface Axis {
  readonly sums: Float64Array
  readonly wanted: number
}

const axesOf = (layout: Layout, shards: ReadonlyArray<number>, flow: Flow): ReadonlyArray<Axis> => {
  const { closing, dimensions, lead, nodes, perShare } = layout
  const axis = (amountOf: (shard: number) => number, wanted: number, scale: number): Axis => {
    const sums = new Float64Array(shards.length + 1)
    for (const [index, shard] of shards.entries()) sums[index + 1] = sums[index]! + amountOf(shard) * scale
    return { sums, wanted: wanted * scale }
  }
  const loads = Array.from(flow.load, (wanted, d) =>
    axis((shard) => lead[shard * dimensions + d]!, wanted, perShare[flow.to * dimensions + d]!)
  )
  // A node that is emptied must also share out its idle shards.
  return closing[flow.from] === 1 ? [...loads, axis(() => 1, flow.count, nodes / layout.shards)] : loads
}

/**
 * How many more ranges there are once the stretch from `first` to before `end` has moved; below 0 where it joins ranges
 * of the target.
 */
const addedRanges = ({ home }: Layout, shards: ReadonlyArray<number>, { from, to }: Flow) => {
  const beside = (neighbour: number): number => (home[neighbour] === from ? 1 : home[neighbour] === to ? -1 : 0)
  const gaps = new Int32Array(shards.length)
  for (let index = 1; index < shards.length; index++) {
    const before = shards[index - 1]!
    const shard = shards[index]!
    gaps[index] = gaps[index - 1]! + (shard === before + 1 ? 0 : beside(before + 1) + beside(shard - 1))
  }
  return (first: number, end: number): number =>
    beside(shards[first]! - 1) + gaps[end - 1]! - gaps[first]! + beside(shards[end - 1]! + 1)
}
