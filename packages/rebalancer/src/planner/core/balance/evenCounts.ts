/**
 * Balances groups whose copies all weigh the same. A count has no noise, so it needs no threshold: the fullest node
 * gives to the emptiest until equal nodes are at most one copy apart. That takes the fewest moves, also when it is
 * spread over many plans.
 */
import { copiesAt, fullness, fullnessWith, type Layout, place } from "../model/layout.ts"
import { wasOn } from "../model/penalty.ts"
import { mayBalance } from "../model/rules.ts"
import { randomBelow, type Search } from "../model/search.ts"
import { scatterByRow, shuffledNodes } from "./ties.ts"

/** Two nodes with equal counts are equally full, whatever the last bit of a division says. */
const rounding = 1e-9

/** Whether the shards state how many copies they want, and all copies weigh the same. */
export const isCounted = ({ dimensions, follow, lead, rules }: Layout): boolean =>
  rules.wanted !== undefined &&
  lead.length > 0 &&
  lead.every((load, index) => load === lead[index % dimensions] && load === follow[index])

/** Moves copies until no move leaves its target less full than its source was. */
export const evenCounts = (search: Search): void => {
  const { layout } = search
  const nodes = shuffledNodes(search)
  const scatter = scatterByRow(layout)
  const filled = new Uint8Array(layout.nodes)
  while (search.effort > 0) {
    // The list stays nearly sorted, so this takes about one pass.
    nodes.sort((a, b) => fullness(layout, b) - fullness(layout, a))
    search.effort -= 4 * nodes.length * layout.dimensions
    const taker = nodes.findLast((node) => filled[node] === 0)
    if (taker === undefined) return
    const row = findCopyFor(search, taker, nodes, scatter)
    if (row < 0) filled[taker] = 1
    else place(layout, row, taker)
  }
}

/**
 * Lets the moves of `evenCounts` exchange their targets at random, which changes no node's count.
 *
 * Givers and takers both take turns, so the new node d may get all its copies from a, and e from b. Each group on d
 * then has its other copies on b and c. When d is drained, a must take them all, and then pass other groups on.
 */
export const mixTargets = (search: Search): void => {
  const { layout } = search
  const { copies, home, open, rules, start } = layout
  if (copies === 1 || rules.prefersRuns === true) return
  const moved: Array<number> = []
  for (let row = 0; row < home.length; row++) {
    const shard = Math.floor(row / copies)
    if (home[row] === start[row] || home[row]! < 0 || open[start[row]!] !== 1) continue
    if (rules.resting[shard] === 0 && !wasOn(layout, shard, home[row]!)) moved.push(row)
  }
  const mayGo = (row: number, to: number): boolean =>
    !wasOn(layout, Math.floor(row / copies), to) && mayBalance(layout, row, to, start[row])
  for (const [index, row] of moved.entries()) {
    const other = moved[randomBelow(search, index + 1)]!
    const here = home[row]!
    const there = home[other]!
    if (!mayGo(row, there) || !mayGo(other, here)) continue
    place(layout, row, there)
    place(layout, other, here)
  }
}

/** The cheapest copy of the fullest node that has one for the taker; -1 if no move would help. */
const findCopyFor = (
  search: Search,
  taker: number,
  fullestFirst: ReadonlyArray<number>,
  scatter: Float32Array
): number => {
  const { layout } = search
  const after = fullnessWith(layout, taker, 0, 1)
  for (const giver of fullestFirst) {
    if (fullness(layout, giver) <= after + rounding) break
    let best = -1
    let least = Infinity
    for (const row of copiesAt(layout, giver)) {
      search.effort -= layout.copies
      const cost = costOfMoving(layout, row) / scatter[row]!
      if (cost >= least || !mayBalance(layout, row, taker)) continue
      least = cost
      best = row
    }
    if (best >= 0) return best
  }
  return -1
}

/**
 * A copy that the plan moves anyway is redirected for free. A leader needs a handover, and a group's second move waits
 * for its first.
 */
const costOfMoving = ({ copies, cost, home, rules, start }: Layout, row: number): number => {
  const shard = Math.floor(row / copies)
  let isNew = true
  let hasChanged = false
  for (let other = shard * copies; other < (shard + 1) * copies; other++) {
    if (start[other] === home[row]) isNew = false
    if (start[other] !== home[other]) hasChanged = true
  }
  if (isNew && !rules.pins.has(shard)) return 0
  if (rules.resting[shard] === 1) return Infinity
  return (cost?.[shard] ?? 1) * (row % copies === 0 ? 2 : 1) * (hasChanged ? 4 : 1)
}
