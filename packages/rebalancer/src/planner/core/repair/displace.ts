/**
 * The last repair. If a copy finds every suitable node full, another copy may be able to give up its place and go where
 * there is room.
 */
import { copiesAt, type Layout, missingCopies, place } from "../model/layout.ts"
import { mayBalance, mayHold } from "../model/rules.ts"
import type { Search } from "../model/search.ts"

/** Maximum number of copies that move for one stranded copy. */
const chainMax = 3

/** A cluster that is really full repeats this search in every plan, so the search has a small budget of its own. */
const triesMax = 50_000

/** Finds homes for the copies that the other repairs have left stranded. */
export const displaceForStranded = ({ layout }: Search): void => {
  if (layout.rules.limits === undefined && layout.rules.tenants === undefined) return
  const budget = { tries: triesMax }
  // The shortest chains come first. A plan may hold only a part of a chain, and the next plan must continue it.
  for (let length = 1; length <= chainMax; length++)
    for (let row = 0; row < layout.home.length && budget.tries > 0; row++)
      if (isStranded(layout, row)) settle(layout, [{ row, from: layout.home[row]! }], length, budget)
}

const isStranded = (layout: Layout, row: number): boolean => {
  const { closing, copies, home, rules } = layout
  if (home[row]! >= 0) return closing[home[row]!] === 1
  if (row % copies === 0) return rules.leavesOrphans !== true
  return home[row - (row % copies)]! >= 0 && missingCopies(layout, Math.floor(row / copies)) > 0
}

/** The stranded copy, and then each copy that makes room for the one before it. */
type Chain = ReadonlyArray<{ readonly row: number; readonly from: number }>

/** Places the chain's last copy, for which up to `length` others may move. If it returns false, nothing has changed. */
const settle = (layout: Layout, chain: Chain, length: number, budget: { tries: number }): boolean => {
  const { row } = chain.at(-1)!
  const fits = (node: number): boolean =>
    budget.tries-- > 0 && (chain.length === 1 ? mayHold : mayBalance)(layout, row, node)
  const givesWay = (other: number, node: number): boolean => {
    if (budget.tries-- <= 0 || !mayGiveWay(layout, other, chain)) return false
    place(layout, other, -1)
    const helps = fits(node)
    place(layout, other, node)
    return helps && settle(layout, [...chain, { row: other, from: node }], length - 1, budget)
  }
  const nodes = [...layout.open.keys()].filter(
    (node) => layout.open[node] === 1 && chain.every(({ from }) => from !== node)
  )
  const home =
    nodes.find((node) => fits(node)) ??
    nodes.find(
      (node) => length > 0 && budget.tries > 0 && copiesAt(layout, node).some((other) => givesWay(other, node))
    )
  if (home !== undefined) place(layout, row, home)
  return home !== undefined
}

/** A resting copy gives way only if this plan moves it anyway. */
const mayGiveWay = ({ copies, home, rules, start }: Layout, row: number, chain: Chain): boolean => {
  const shard = Math.floor(row / copies)
  return (
    !rules.pins.has(shard) &&
    // Such a move would change which nodes the tenant's other copies may use.
    (rules.tenants?.nodesMax[rules.tenants.ofShard[shard]!] ?? Infinity) === Infinity &&
    (rules.resting[shard] === 0 || !start.subarray(shard * copies, (shard + 1) * copies).includes(home[row]!)) &&
    chain.every((link) => Math.floor(link.row / copies) !== shard)
  )
}
