/**
 * Gives each new node its share, as one run of neighbouring shards from each old node.
 *
 * A single shard's rate is mostly noise, and a search that trusts it also moves shards between the old nodes. So this
 * phase uses only exact figures: the amounts, such as memory, or else the number of shards. A run then also carries
 * about the same share of its node's rates.
 */
import { fullness, type Layout, place } from "../model/layout.ts"
import { mayHold } from "../model/rules.ts"
import type { PlannerSettings } from "../model/settings.ts"

/** Single shards are moved in place of a run if the run is this many times longer: each of them adds two ranges. */
const singlesFrom = 20

/**
 * The open nodes that have both far too little load and far too few shards. One copy per shard only, and none while a
 * node is being emptied.
 */
export const newNodes = (layout: Layout, { start }: Pick<PlannerSettings, "start">): ReadonlyArray<number> => {
  const { closing, copies, held, open, shareOfAll } = layout
  const isIdle = shareOfAll.every((share) => share === 0)
  if (copies > 1 || isIdle || held.some((count, node) => count > 0 && closing[node] === 1)) return []
  const { ratioOf } = byCount(layout)
  return [...open.keys()].filter(
    (node) => open[node] === 1 && Math.max(fullness(layout, node), ratioOf(node)) < 1 - 2 * start
  )
}

/** Brings each other node down to its fair share, as far as the new nodes have room. Returns whether there are any. */
export const growByRuns = (layout: Layout, settings: PlannerSettings): boolean => {
  const takers = newNodes(layout, settings)
  if (takers.length === 0) return false
  const { settle } = settings
  const { dimensions, open, rules, shareOfAll } = layout
  const amounts = Array.from({ length: dimensions }, (_, d) => d)
    .filter((d) => rules.isAmount?.[d] === true && shareOfAll[d] !== 0)
    .map((d) => byAmount(layout, d))
  const measures = amounts.length > 0 ? amounts : [byCount(layout)]
  const fullestOf = (node: number): Measure =>
    measures.reduce((most, each) => (each.ratioOf(node) > most.ratioOf(node) ? each : most))
  const fullnessOf = (node: number): number => fullestOf(node).ratioOf(node)
  const givers = [...open.keys()]
    .filter((node) => open[node] === 1 && !takers.includes(node))
    .toSorted((a, b) => fullnessOf(b) - fullnessOf(a))
  for (const from of givers) {
    for (const to of takers) {
      const { amountOf, ratioOf, shareAt } = fullestOf(from)
      // Both in fair shares of the taker. The last taker may go beyond its share, or the last giver would keep what the others gave too much.
      const surplus = ((ratioOf(from) - 1) * shareAt(to)) / shareAt(from)
      const room = (to === takers.at(-1) ? 1 + settle : 1) - fullnessOf(to)
      const wanted = Math.min(surplus, room)
      if (wanted < settle / 10) continue
      const own = movable(layout, from, to).map((shard) => ({ shard, weight: amountOf(shard) * shareAt(to) }))
      const fitting = own.filter(({ weight }) => weight <= wanted + settle)
      for (const { shard } of carrying(fitting, wanted)) if (mayHold(layout, shard, to)) place(layout, shard, to)
    }
  }
  return true
}

/** One way to tell how much a node has. */
interface Measure {
  readonly amountOf: (shard: number) => number
  /** An amount times this is a part of the node's fair share. */
  readonly shareAt: (node: number) => number
  readonly ratioOf: (node: number) => number
}

const byAmount = ({ dimensions, lead, load, perShare }: Layout, d: number): Measure => ({
  amountOf: (shard) => lead[shard * dimensions + d] ?? 0,
  shareAt: (node) => perShare[node * dimensions + d] ?? 0,
  ratioOf: (node) => (load[node * dimensions + d] ?? 0) * (perShare[node * dimensions + d] ?? 0)
})

const byCount = ({ held, open, shards }: Layout): Measure => {
  const share = open.reduce((sum, flag) => sum + flag, 0) / shards
  return { amountOf: () => 1, shareAt: () => share, ratioOf: (node) => (held[node] ?? 0) * share }
}

/** Ascending. */
const movable = (layout: Layout, from: number, to: number): ReadonlyArray<number> =>
  [...layout.home.keys()].filter(
    (shard) => layout.home[shard] === from && layout.rules.resting[shard] === 0 && mayHold(layout, shard, to)
  )

interface Weighed {
  readonly shard: number
  readonly weight: number
}

/** Shards that together weigh `wanted`: a run, unless a few large shards hold the weight. */
const carrying = (shards: ReadonlyArray<Weighed>, wanted: number): ReadonlyArray<Weighed> => {
  const run = shortestRun(shards, wanted)
  const singles: Array<Weighed> = []
  let left = wanted
  for (const each of shards.toSorted((a, b) => b.weight - a.weight)) {
    if (each.weight === 0 || each.weight > 2 * left) continue
    singles.push(each)
    left -= each.weight
  }
  return singlesFrom * singles.length <= run.length ? singles : run
}

/** The last of the shortest runs, which adds one range less if it is at the end. All shards if they weigh less. */
const shortestRun = (shards: ReadonlyArray<Weighed>, wanted: number): ReadonlyArray<Weighed> => {
  const weightAt = (index: number): number => shards[index]?.weight ?? Infinity
  let best = { first: 0, end: shards.length }
  let first = 0
  let sum = 0
  for (const [index, { weight }] of shards.entries()) {
    sum += weight
    while (sum - weightAt(first) >= wanted) sum -= weightAt(first++)
    if (sum >= wanted && index + 1 - first <= best.end - best.first) best = { first, end: index + 1 }
  }
  return shards.slice(best.first, best.end)
}
