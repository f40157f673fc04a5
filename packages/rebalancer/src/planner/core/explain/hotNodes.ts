/** Explains why nodes stay hot when the plan cannot relieve them. */
import { copiesAt, firstLoadOf, type Layout, loadsOf } from "../model/layout.ts"
import type { HotNode, StayReason } from "../model/plan.ts"

/** What else is known about the plan. */
export interface Leftover {
  readonly ids: ReadonlyArray<string>
  readonly dimensions: ReadonlyArray<string>
  readonly names?: ReadonlyArray<string> | undefined
  /** Whether all copies weigh the same. A node is then not hot for the one copy that rounds its fair share up. */
  readonly hasCounts?: boolean
  /** A node above this is hot. */
  readonly hotFrom: number
  /** Whether the plan was cut short. */
  readonly isCut: boolean
  /** Whether the loads are too uncertain to act on. */
  readonly isUncertain: boolean
}

/** The open nodes that `load` leaves above `hotFrom`, fullest first. */
export const findHotNodes = (
  layout: Layout,
  load: Float64Array,
  { dimensions, hasCounts = false, hotFrom, ids, isCut, isUncertain, names }: Leftover
): ReadonlyArray<HotNode> => {
  const found: Array<HotNode> = []
  for (let node = 0; node < layout.nodes; node++) {
    if (layout.open[node] === 0) continue
    const ratios = dimensions.map(
      (_, d) => load[node * layout.dimensions + d]! * layout.perShare[node * layout.dimensions + d]!
    )
    const ratio = Math.max(...ratios)
    if (ratio <= hotFrom) continue
    const d = ratios.indexOf(ratio)
    if (hasCounts && ratio - layout.lead[d]! * layout.perShare[node * layout.dimensions + d]! < 1) continue
    const reason: StayReason = isUncertain ? { _tag: "uncertain" } : reasonToStay(layout, { node, d, ratio }, isCut)
    found.push({
      node: ids[node]!,
      dimension: dimensions[d]!,
      ratio,
      reason: reason._tag === "oneShard" && names ? { ...reason, name: names[reason.shard]! } : reason
    })
  }
  return found.toSorted((a, b) => b.ratio - a.ratio)
}

interface Place {
  readonly node: number
  readonly d: number
  readonly ratio: number
}

const reasonToStay = (layout: Layout, { d, node, ratio }: Place, isCut: boolean): StayReason => {
  const rows = copiesAt(layout, node)
  const shareOf = (row: number): number =>
    loadsOf(layout, row)[firstLoadOf(layout, row) + d]! * layout.perShare[node * layout.dimensions + d]!
  let largest = -1
  let restingShare = 0
  let restingShards = 0
  for (const row of rows) {
    if (largest < 0 || shareOf(row) > shareOf(largest)) largest = row
    if (layout.rules.resting[Math.floor(row / layout.copies)] === 0) continue
    restingShare += shareOf(row)
    restingShards += 1
  }
  // The plan's own end state is within bounds: only the limit on moves keeps this node hot for now.
  if (isCut && rows.reduce((sum, row) => sum + shareOf(row), 0) < ratio * 0.99) return { _tag: "laterPlan" }
  if (restingShare > ratio / 2) return { _tag: "shardsRest", shards: restingShards }
  const isTooLarge = (shareOf(largest) * layout.leastPerShare[d]!) / layout.perShare[node * layout.dimensions + d]! > 1
  if (isTooLarge && shareOf(largest) > ratio / 2) {
    return { _tag: "oneShard", shard: Math.floor(largest / layout.copies), share: shareOf(largest) }
  }
  return { _tag: "noBetterHome" }
}
