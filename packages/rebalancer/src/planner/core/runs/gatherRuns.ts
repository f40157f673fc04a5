/**
 * Replaces scattered moves by runs of neighbouring shards, if the runs balance about as well.
 *
 * The search picks shards by load alone, so a drain scatters them. That hurts clients that load the owners as ranges of
 * shards. This phase keeps the amount of load that goes from each node to each other node, and chooses again which
 * shards carry it.
 */
import { fillEmpty } from "../balance/fill.ts"
import { relieve } from "../balance/relieve.ts"
import { shed } from "../balance/shed.ts"
import { totalDeviation } from "../balance/trigger.ts"
import { isEmptying, type Layout, place, restore, type Standing, standingOf } from "../model/layout.ts"
import { mayHold } from "../model/rules.ts"
import { bestHome, type Search } from "../model/search.ts"
import type { PlannerSettings } from "../model/settings.ts"
import { countMisplaced, excessOf } from "../model/unmet.ts"
import { type Mended, repair } from "../repair/repair.ts"
import { bestRun, type Flow } from "./bestRun.ts"

/** What a round's corrections scatter, the next round gathers. */
const rounds = 6

/** One more range costs as much as moving this many shards of average size. */
const shardsPerRange = 10

/**
 * A whole fair share out of balance, or above a limit, costs as much as this many ranges: 1 % is worth 20. The next
 * plan goes on from there.
 */
const rangesPerShare = 2000

/**
 * Balance needs single hot shards, and so ranges. Other plans don't: there each range costs twice as much once the plan
 * has added this many for each node.
 */
const cheapRangesPerNode = 8

/**
 * Beyond this many ranges for each node, those that a balance adds cost their square. At a fixed price, a plan would
 * scatter hundreds of shards to save some moves, or for the last percent of balance.
 */
const usualRangesPerNode = 20

/** How the search came to its layout. */
export interface Searched {
  /** The layout before anything moved. */
  readonly initial: Standing
  /** Whether the search moved shards for balance. If not, neither does this phase. */
  readonly isBalancing: boolean
  readonly settings: PlannerSettings
}

/** Leaves the layout with the cheapest placement that it finds, and returns whether it changed. One copy per shard only. */
export const gatherRuns = (search: Search, { initial, isBalancing, settings }: Searched): boolean => {
  const { layout } = search
  if (layout.copies > 1) return false
  const scattered = standingOf(layout)
  const correcting = { ...search, layout: isBalancing ? layout : onlyMovedShards(layout) }
  // A drain's runs hold only its own shards. A move that needs another's room is left out of the plan, and the sweep then adds it alone.
  const gathering = isEmptying(layout) ? correcting.layout : layout
  const homeless = countHomeless(layout)
  const misplaced = countMisplaced(layout)
  // Runs take idle shards along. Where a wave holds few moves, that would make one plan's work last many.
  const movesMax = Math.max(settings.movesPerNode, 1.5 * countMoves(layout))
  // Runs may leave load above a limit to the next plan, but half of it at most. Otherwise plans could move runs forever and never get below it.
  const excessMax = Math.max(excessOf(layout, layout.load), excessOf(layout, initial.load) / 2) + 1e-9
  let best = { standing: scattered, cost: costOf(layout, settings, isBalancing) }
  const consider = (): void => {
    const cost = costOf(layout, settings, isBalancing)
    const isAllowed =
      countHomeless(layout) <= homeless &&
      countMisplaced(layout) <= misplaced &&
      countMoves(layout) <= movesMax &&
      excessOf(layout, layout.load) <= excessMax
    if (isAllowed && cost < best.cost) best = { standing: standingOf(layout), cost }
  }
  let base = initial
  for (let round = 0; round < rounds; round++) {
    const flows = flowsSince(layout, base)
    if (flows.length === 0) break
    restore(layout, base)
    moveRuns(gathering, flows)
    moveLeftovers(search)
    base = standingOf(layout)
    consider()
    correct(correcting, settings)
    consider()
  }
  restore(layout, best.standing)
  return best.standing !== scattered
}

/** The causes of the runs: a run has the cause for which its node gave single shards away. */
export const mendedByRuns = ({ home, start }: Layout, mended: Mended): Mended => {
  const causes = new Map([...mended].map(([shard, cause]) => [start[shard]!, cause]))
  return new Map(
    [...start.entries()].flatMap(([shard, from]) => {
      const cause = home[shard] === from ? undefined : causes.get(from)
      return cause === undefined ? [] : [[shard, cause]]
    })
  )
}

/** The same working copy, in which only the shards that the search moved may move. */
const onlyMovedShards = (layout: Layout): Layout => {
  const { home, rules, start } = layout
  const resting = rules.resting.map((rests, shard) => (home[shard] === start[shard] ? 1 : rests))
  return { ...layout, rules: { ...rules, resting } }
}

/** What went from which node to which since `base`. Pinned shards and shards without an owner are left to `repair`. */
const flowsSince = ({ dimensions, home, lead, nodes, rules }: Layout, base: Standing): ReadonlyArray<Flow> => {
  const flows = new Map<number, Flow & { count: number }>()
  for (const [shard, from] of base.home.entries()) {
    const to = home[shard]!
    if (from < 0 || to === from || rules.pins.get(shard) === to) continue
    const flow = flows.get(from * nodes + to) ?? { from, to, count: 0, load: new Float64Array(dimensions) }
    flows.set(from * nodes + to, flow)
    flow.count += 1
    for (let d = 0; d < dimensions; d++) flow.load[d]! += lead[shard * dimensions + d]!
  }
  return [...flows.values()].toSorted((a, b) => a.from - b.from || a.count - b.count)
}

/** Moves one run for each flow. All runs leave before any arrives, because one may make room for another. */
const moveRuns = (layout: Layout, flows: ReadonlyArray<Flow>): void => {
  const runs = flows.map((flow, index) => {
    const own = movableAt(layout, flow.from)
    const takesRest = layout.closing[flow.from] === 1 && flows[index + 1]?.from !== flow.from
    const shards = takesRest && own.length < 2 * flow.count ? own : bestRun(layout, own, flow)
    for (const shard of shards) place(layout, shard, -1)
    return { ...flow, shards }
  })
  for (const { from, shards, to } of runs) {
    let hasRoom = true
    for (const shard of shards) {
      hasRoom &&= mayHold(layout, shard, to)
      place(layout, shard, hasRoom ? to : from)
    }
  }
}

/**
 * What a full target left on a node that must be emptied goes on as a run: a shard follows the one before it while
 * there is room.
 */
const moveLeftovers = (search: Search): void => {
  const { layout } = search
  const { closing, home, nodes } = layout
  let target = -1
  for (let shard = 0; shard < home.length; shard++) {
    if (closing[home[shard]!] !== 1) continue
    if (target < 0 || !mayHold(layout, shard, target)) target = bestHome(search, shard, nodes)
    if (target >= 0) place(layout, shard, target)
  }
}

/** The shards of a node that may move, ascending. */
const movableAt = ({ closing, home, rules }: Layout, node: number): ReadonlyArray<number> => {
  const found: Array<number> = []
  for (let shard = 0; shard < home.length; shard++) {
    if (home[shard] === node && (closing[node] === 1 || rules.resting[shard] === 0)) found.push(shard)
  }
  return found
}

/** Fixes with single shards what the runs left open. Nothing is pruned: that would take the idle shards out of each run. */
const correct = (search: Search, { start }: PlannerSettings): void => {
  repair(search, true)
  shed(search)
  relieve(search)
  fillEmpty(search, 1 - 2 * start, 1 - start)
}

/**
 * What the moves cost, and what they leave: ranges, imbalance and load above limits. Moving a shard of average size
 * costs 2, or 1 where sizes are not known.
 */
const costOf = (layout: Layout, settings: PlannerSettings, isBalancing: boolean): number => {
  const { cost, home, load, nodes, start } = layout
  const rangeCost = shardsPerRange * (cost === undefined ? 1 : 2)
  const before = countRanges(start)
  const after = countRanges(home)
  const added = after - before
  const ranges = isBalancing
    ? added + Math.max(0, after - Math.max(before, usualRangesPerNode * nodes)) ** 2 / nodes
    : added * (1 + Math.max(0, added) / (cheapRangesPerNode * nodes))
  const moves = home.reduce((sum, node, shard) => (node === start[shard] ? sum : sum + (cost?.[shard] ?? 1)), 0)
  return moves + rangeCost * (ranges + rangesPerShare * (totalDeviation(layout, settings) + excessOf(layout, load)))
}

const countRanges = (homes: Layout["home"]): number =>
  homes.reduce((count, node, shard) => (node === homes[shard - 1] ? count : count + 1), 0)

/** Shards that have no owner, or are on a node that must be emptied. */
const countHomeless = ({ closing, home }: Layout): number => home.filter((node) => closing[node] !== 0).length

const countMoves = ({ home, start }: Layout): number =>
  home.reduce((count, node, shard) => (node === start[shard] ? count : count + 1), 0)
