/**
 * The last passes in a small cluster. They look for a placement that is better balanced if a node is still hot, and
 * then for one that is as well balanced and copies less.
 *
 * The earlier phases choose each step for the balance alone. Suppose that n1 has 30 too much. They send its 50 to n2,
 * and then a 20 from n2 to n1, although n1 also has a 30. Undoing either move alone overloads a node, so `prune` keeps
 * both.
 */
import { fullestIn, fullness, type Layout, place, restore, standingOf } from "../model/layout.ts"
import { wasOn } from "../model/penalty.ts"
import type { Search } from "../model/search.ts"
import type { PlannerSettings } from "../model/settings.ts"
import { isSmall } from "../repair/repack.ts"
import { isTiny } from "../repair/spreadTiny.ts"
import { anneal, movableRows, type Range } from "./anneal.ts"
import { gainNeeded } from "./copyCost.ts"
import { filledLevel } from "./fill.ts"
import { rounding } from "./progress.ts"
import { relieve, sequenceGainMin } from "./relieve.ts"

/** How often each possible move is tried: to cool a node, and for each copy that has moved. */
const triesToCool = 150
const triesPerMoved = 20
const triesMax = 150_000

/** The prices of the faults need some rounds to settle, however small the cluster is. */
const triesMin = 10_000

/** What it costs to check a placement, for each copy. That takes several passes, and a schedule. */
const effortPerCopy = 16

/**
 * More copies than this are so fine that the earlier phases waste little, and the annealing would take most of the
 * time.
 */
const copiesMax = 500

/** Whether the passes are worth their time. */
export const isCoarse = (layout: Layout): boolean => layout.home.length <= copiesMax && isSmall(layout)

/** With one number for each shard, and ten shards for each node, so many placements fit that a short search finds one. */
const isEasy = ({ cost, dimensions, follow, lead, nodes, shards }: Layout): boolean =>
  dimensions === 1 && cost === undefined && lead === follow && shards >= 10 * nodes

/** The annealing sees only where the copies end. This says whether moves can lead to the search's layout. */
type IsReachable = () => boolean

/**
 * Lowers the fullest node while it is hot, but not below `fullestMin`. A later plan might find the same relief, but
 * only after copies have moved to where they cannot stay.
 */
export const coolFullest = (
  search: Search,
  settings: PlannerSettings,
  fullestMin: number,
  isReachable: IsReachable
): void => {
  const { goal, layout } = search
  const tries = Math.min(triesToCool * movableRows(layout).length * layout.nodes, triesMax)
  for (let isCooler = true; isCooler;) {
    const fullest = fullestIn(layout)
    const level = Math.max(goal, fullest * (1 - sequenceGainMin))
    if (fullest <= Math.max(level, 1 + settings.start) || level < fullestMin) return
    const needed = gainNeededIn(layout)
    isCooler = takeFirst(
      search,
      anneal(
        search,
        rangeOf(layout, settings, () => level),
        tries
      ),
      () => {
        // The annealing lets every node be as full as the fullest one.
        relieve(search)
        return fullest - fullestIn(layout) > Math.max(rounding, gainNeededIn(layout) - needed) && isReachable()
      }
    )
  }
}

/** No node may get as full as a fullest node that stays hot: balancing has relieved the others on purpose. */
export const moveLess = (search: Search, settings: PlannerSettings, isReachable: IsReachable): void => {
  const { goal, layout } = search
  const { home, nodes, start } = layout
  const rows = movableRows(layout)
  const moved = rows.filter((row) => home[row] !== start[row])
  if (moved.length === 0) return
  // A tiny shard may be new, and was then placed for the time when it has grown. A short search may not take it back.
  const tries =
    isEasy(layout) && !moved.some((row) => isTiny(layout, row))
      ? triesMin
      : Math.min(triesMin + triesPerMoved * moved.length * rows.length * nodes, triesMax)
  const level = fullestIn(layout) <= 1 + settings.start ? Math.max(goal, fullestIn(layout)) : goal
  const range = rangeOf(layout, settings, (node) => Math.max(level, fullness(layout, node)))
  takeFirst(search, anneal(search, range, tries).toArray().toReversed(), isReachable)
}

/** Gives the layout the first placement that is good. Without one, it leaves the layout as it was, and returns false. */
const takeFirst = (search: Search, placements: Iterable<Layout["home"]>, isGood: () => boolean): boolean => {
  const { layout } = search
  const found = standingOf(layout)
  for (const home of placements) {
    for (const [row, node] of home.entries()) if (layout.home[row] !== node) place(layout, row, node)
    if (isGood()) return true
    restore(layout, found)
    search.effort -= effortPerCopy * home.length
    if (search.effort <= 0) break
  }
  return false
}

/** What the copies that have moved must gain together to be worth their data. */
const gainNeededIn = (layout: Layout): number => {
  const { copies, home, start } = layout
  const hasMoved = (row: number): boolean => start[row]! >= 0 && !wasOn(layout, Math.floor(row / copies), home[row]!)
  return start.reduce((sum, from, row) => (hasMoved(row) ? sum + gainNeeded(layout, row, from) : sum), 0)
}

const rangeOf = (layout: Layout, settings: PlannerSettings, ceilingOf: (node: number) => number): Range => {
  const { dimensions, load, open, perShare, rules } = layout
  return {
    ceilings: load.map((now, index) => {
      const limit = Math.max(now, rules.limits?.[index] ?? Infinity) * perShare[index]!
      return Math.min(ceilingOf(Math.floor(index / dimensions)), limit) + rounding
    }),
    floors: Float64Array.from(open, (_, node) => Math.min(filledLevel(settings), fullness(layout, node)) - rounding)
  }
}
