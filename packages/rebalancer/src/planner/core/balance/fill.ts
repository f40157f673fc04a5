/** Fills nearly empty nodes, such as one that has just joined, with one shard at a time from the fullest nodes. */
import { copiesAt, firstLoadOf, fullness, fullnessWith, type Layout, loadsOf, place } from "../model/layout.ts"
import { mayBalance } from "../model/rules.ts"
import type { Search } from "../model/search.ts"
import type { PlannerSettings } from "../model/settings.ts"
import { isWorthCopying } from "./copyCost.ts"
import { scatterByRow, shuffledNodes } from "./ties.ts"

/**
 * How full an empty node becomes. It is between the level at which balancing starts and the fair share, so that a small
 * change of load does not start it again.
 */
export const filledLevel = ({ start }: PlannerSettings): number => 1 - 1.5 * start

/** Fills each node that is below `from` until it reaches `upTo`, or nobody has a shard that would be better off there. */
export const fillEmpty = (search: Search, from: number, upTo: number): void => {
  const { layout } = search
  const donors = shuffledNodes(search)
  let scatter: Float32Array | undefined
  for (let node = 0; node < layout.nodes; node++) {
    if (layout.open[node] === 0 || fullness(layout, node) >= from) continue
    const drained = new Uint8Array(layout.nodes)
    drained[node] = 1
    while (fullness(layout, node) < upTo && search.effort > 0) {
      const donor = fullestDonor(search, donors, drained)
      if (donor < 0 || fullness(layout, donor) <= fullness(layout, node)) break
      const row = bestGift(search, donor, { node, upTo }, (scatter ??= scatterByRow(layout)))
      if (row < 0) drained[donor] = 1
      else place(layout, row, node)
    }
  }
}

const fullestDonor = (search: Search, donors: ReadonlyArray<number>, drained: Uint8Array): number => {
  const { layout } = search
  let fullest = -1
  let most = 0
  for (const node of donors) {
    const ratio = drained[node] === 0 ? fullness(layout, node) : 0
    if (ratio <= most) continue
    most = ratio
    fullest = node
  }
  search.effort -= layout.nodes * layout.dimensions
  return fullest
}

/** A large copy with which the new node does not become fuller than the donor is without it; -1 for none. */
const bestGift = (
  search: Search,
  donor: number,
  { node, upTo }: { readonly node: number; readonly upTo: number },
  scatter: Float32Array
): number => {
  const { layout } = search
  const weights = weightsAt(layout, node, upTo)
  const rows = copiesAt(layout, donor)
  search.effort -= rows.length * layout.dimensions
  let best = -1
  let largest = 0
  for (const row of rows) {
    const size = sizeBy(layout, row, weights) * scatter[row]!
    if (size <= largest || layout.rules.resting[Math.floor(row / layout.copies)] === 1) continue
    const isFair = fullnessWith(layout, node, row, 1) <= Math.max(fullnessWith(layout, donor, row, -1), search.goal)
    if (
      !isFair ||
      fullnessWith(layout, node, row, 1) >= fullness(layout, donor) ||
      !mayBalance(layout, row, node) ||
      !isWorthCopying(layout, row, node)
    )
      continue
    largest = size
    best = row
  }
  return best
}

/**
 * A dimension counts by what the node still lacks of it. The node would otherwise be full in one and half empty in
 * another.
 */
const weightsAt = ({ dimensions, load, perShare }: Layout, node: number, upTo: number): Float64Array =>
  perShare
    .subarray(node * dimensions, (node + 1) * dimensions)
    .map((perLoad, d) => perLoad * (upTo - load[node * dimensions + d]! * perLoad))

const sizeBy = (layout: Layout, row: number, weights: Float64Array): number => {
  const loads = loadsOf(layout, row)
  const first = firstLoadOf(layout, row)
  let size = 0
  for (let d = 0; d < layout.dimensions; d++) size += loads[first + d]! * weights[d]!
  return size
}
