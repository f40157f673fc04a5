/**
 * A move for balance must gain enough for the data that it copies. The data is a shard's `size`, or its load in a
 * dimension of `amounts`.
 */
import { firstLoadOf, type Layout, loadsOf } from "../model/layout.ts"

/** To copy a node's fair share of the data, a move must gain this much of a fair share. */
const gainPerData = 0.1

/**
 * What a move of the copy off this node must gain, in fair shares. 0 if its data is unknown, or if it comes from a node
 * that must be emptied.
 */
export const gainNeeded = (layout: Layout, row: number, from = layout.home[row]!): number => {
  const { copies, cost, dataPerCost, dimensions, perShare, rules } = layout
  let data = cost === undefined ? 0 : (cost[Math.floor(row / copies)]! - 1) * dataPerCost
  for (let d = 0; d < dimensions; d++) {
    if (rules.isAmount?.[d] !== true) continue
    data = Math.max(data, loadsOf(layout, row)[firstLoadOf(layout, row) + d]! * perShare[from * dimensions + d]!)
  }
  return data === 0 || layout.closing[layout.start[row]!] === 1 ? 0 : gainPerData * data
}

/**
 * Whether the move relieves the fuller of the two nodes by enough, in any dimension. The copy may have been taken off
 * `from` already.
 */
export const isWorthCopying = (layout: Layout, row: number, to: number, from = layout.home[row]!): boolean => {
  const needed = to === from ? 0 : gainNeeded(layout, row, from)
  if (needed === 0) return true
  const { dimensions, home, load, perShare } = layout
  for (let d = 0; d < dimensions; d++) {
    const source = from * dimensions + d
    const target = to * dimensions + d
    const moved = loadsOf(layout, row)[firstLoadOf(layout, row) + d]!
    const before = (load[source]! + (home[row] === from ? 0 : moved)) * perShare[source]!
    const after = Math.max(before - moved * perShare[source]!, (load[target]! + moved) * perShare[target]!)
    if (before - after >= needed) return true
  }
  return false
}
