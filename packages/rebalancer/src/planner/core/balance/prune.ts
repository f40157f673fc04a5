/**
 * Undoes moves that turned out to be unnecessary. A copy returns if its old node stays within the goal and its new node
 * is not left empty.
 */
import { fullnessWith, place } from "../model/layout.ts"
import { largestFirst } from "../model/ranking.ts"
import { mayBalance } from "../model/rules.ts"
import type { Search } from "../model/search.ts"

/**
 * Returns what can return: copies with much data first, and with little load. A node keeps at least `floor` of its fair
 * share.
 */
export const prune = (search: Search, floor: number): void => {
  const { goal, layout } = search
  const { home, open, start } = layout
  const candidates: Array<number> = []
  const gains: Array<number> = []
  for (let row = 0; row < home.length; row++) {
    const before = start[row]!
    if (home[row] === before || home[row]! < 0 || before < 0 || open[before] === 0) continue
    if (layout.rules.pins.get(Math.floor(row / layout.copies)) === home[row]) continue
    const fullness = fullnessWith(layout, before, row, 1)
    // Old nodes only get fuller from here on: what does not fit now never will.
    if (fullness > goal) continue
    candidates.push(row)
    gains.push((2 * goal - fullness) * (layout.cost?.[Math.floor(row / layout.copies)] ?? 1))
  }
  search.effort -= home.length
  for (const index of largestFirst(Float64Array.from(gains))) {
    const row = candidates[index]!
    const before = start[row]!
    if (fullnessWith(layout, before, row, 1) > goal || fullnessWith(layout, home[row]!, row, -1) < floor) continue
    if (mayBalance(layout, row, before)) place(layout, row, before)
  }
}
