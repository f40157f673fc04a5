/**
 * The last pass in a small cluster. It looks for a placement that is as well balanced, and that copies less.
 *
 * The earlier phases choose each step for the balance alone. Suppose that n1 has 30 too much. They send its 50 to n2,
 * and then a 20 from n2 to n1, although n1 also has a 30. Undoing either move alone overloads a node, so `prune` keeps
 * both.
 *
 * This is simulated annealing. It moves or swaps random copies, and also takes steps that make things a little worse,
 * less often as time goes on. A node may be too full or too empty on the way, at a price that rises while any node is.
 * The result is the cheapest placement without such a node.
 */
import { copyOfLayout, fullestIn, fullness, type Layout, place, takeStep } from "../model/layout.ts"
import { copyOn, mayStep } from "../model/rules.ts"
import { randomBelow, type Search } from "../model/search.ts"
import type { PlannerSettings } from "../model/settings.ts"
import { isTiny } from "../repair/spreadTiny.ts"
import { rounding } from "./progress.ts"

/** How often each possible move is tried for each copy that the earlier phases have moved, and the tries in all. */
const triesPerMove = 15
const triesMax = 150_000

/**
 * A copy with the mean amount of data costs 1. Each move costs this on top, or many tiny copies would replace a small
 * one.
 */
const movePrice = 0.15
const handoverPrice = 0.03

/** What a fault of the size of a mean copy costs at first, and the factor by which that changes after each round. */
const firstFaultPrice = 2
const faultPriceGrowth = 1.02
const triesPerRound = 100

/** Returns whether it has changed the layout. */
export const moveLess = (search: Search, settings: PlannerSettings): boolean => {
  const { layout } = search
  const { copies, dimensions, home, nodes, open, rules, start } = layout
  // A tiny shard may be new. Its home was then chosen for the time when it has grown, so it must not fill gaps here.
  const isKept = (row: number): boolean => (start[row]! < 0 || start[row] === home[row]) && isTiny(layout, row)
  const rows = Int32Array.from(home.keys()).filter(
    (row) => open[home[row]!] === 1 && rules.resting[Math.floor(row / copies)] === 0 && !isKept(row)
  )
  const findMoved = (now: Int32Array) => rows.filter((row) => now[row] !== start[row])
  let moved = findMoved(home)
  const tries = Math.min(triesPerMove * moved.length * rows.length * nodes, triesMax, search.effort / (4 * dimensions))
  if (tries < 1) return false
  search.effort -= 4 * dimensions * tries
  const trial = makeTrial(search, settings)
  const pick = (from: Int32Array): number => from[randomBelow(search, from.length)]!
  let best: Int32Array | undefined
  let least = 0
  for (let turn = 0; turn < tries && moved.length > 0; turn++) {
    const kind = randomBelow(search, 8)
    const row = pick(kind % 2 === 0 ? moved : rows)
    const back = kind < 6 ? pick(rows) : -1
    const to = back < 0 ? randomBelow(search, nodes) : trial.home[back]!
    // A cube has about the shape of the usual exponential, and gives the same bits on every machine.
    const chance = randomBelow(search, 1024) / 1024
    const cost = trial.tryStep(row, to, back, (1 - turn / tries) * chance * chance * chance)
    if (cost < least - rounding) {
      least = cost
      best = trial.home.slice()
    }
    if (turn % triesPerRound > 0) continue
    trial.endRound()
    moved = findMoved(trial.home)
  }
  for (const [row, node] of best?.entries() ?? []) if (home[row] !== node) place(layout, row, node)
  return best !== undefined
}

/** A working copy in which nodes may have faults. Its limits count as faults too, so that two full nodes can swap. */
const makeTrial = (search: Search, settings: PlannerSettings) => {
  const { copies, dimensions, follow, lead, nodes, open, rules } = search.layout
  const trial = { ...copyOfLayout(search.layout), rules: { ...rules, limits: undefined } }
  const { guests, home, load, perShare } = trial
  const { ceilings, floors } = boundsOf(search, settings)
  const { costs, meanShare } = costsOf(trial)
  /** D: the load that the step under consideration shifts. */
  const shifted = new Float64Array(dimensions)
  /** N: how far each node is out of its bounds, in fair shares. */
  const faults = new Float64Array(nodes)
  let faulty = 0
  let faultPrice = firstFaultPrice / meanShare
  let cost = 0

  const faultAt = (node: number, sign: 1 | -1): number => {
    let fault = 0
    let largest = 0
    for (let d = 0, index = node * dimensions; d < dimensions; d++, index++) {
      const ratio = (load[index]! + sign * shifted[d]!) * perShare[index]!
      if (ratio > ceilings[index]!) fault += ratio - ceilings[index]!
      if (ratio > largest) largest = ratio
    }
    return largest < floors[node]! ? fault + floors[node]! - largest : fault
  }
  const costOf = (row: number, from: number, to: number): number =>
    costs[row * nodes + to]! - costs[row * nodes + from]!
  /** Adds a move or a handover to `shifted`, and returns what it adds to the cost. */
  const consider = (row: number, to: number, sign: 1 | -1): number => {
    const shard = Math.floor(row / copies)
    const leads = row === shard * copies
    const heir = copies === 1 ? -1 : copyOn(trial, row, to)
    if (heir >= 0 && !leads) return Infinity
    for (let d = 0, index = shard * dimensions; d < dimensions; d++, index++)
      shifted[d]! += sign * ((leads ? lead : follow)[index]! - (heir >= 0 ? follow[index]! : 0))
    return costOf(row, home[row]!, to) + (heir >= 0 ? costOf(heir, to, home[row]!) : 0)
  }
  const take = (row: number, to: number): boolean => {
    const isAllowed = mayStep(trial, row, to, false)
    if (isAllowed) takeStep(trial, row, to)
    return isAllowed
  }
  const setFault = (node: number, fault: number): void => {
    faulty += Math.sign(fault) - Math.sign(faults[node]!)
    faults[node] = fault
  }

  return {
    home,
    /**
     * Takes `row` to the node, and `back` from there unless it is -1, if that makes things at most `tolerance` worse.
     * Returns what the new placement costs beyond the first one. Infinity if there is no new one, or if it has a
     * fault.
     */
    tryStep: (row: number, to: number, back: number, tolerance: number): number => {
      const from = home[row]!
      if (to === from || open[to] === 0 || Math.floor(row / copies) === Math.floor(back / copies)) return Infinity
      for (let d = 0; d < dimensions; d++) shifted[d] = 0
      const added = consider(row, to, 1) + (back < 0 ? 0 : consider(back, from, -1))
      const here = faultAt(from, -1)
      const there = faultAt(to, 1)
      if (added + faultPrice * (here + there - faults[from]! - faults[to]!) > tolerance || !take(row, to))
        return Infinity
      if (back >= 0 && !take(back, from)) {
        takeStep(trial, row, from)
        return Infinity
      }
      cost += added
      setFault(from, here)
      setFault(to, there)
      return faulty > 0 ? Infinity : cost
    },
    endRound: (): void => {
      faultPrice *= faulty > 0 ? faultPriceGrowth : 1 / faultPriceGrowth
      // A penalty may read the guests, who would otherwise grow with every step.
      for (const [node, came] of rules.penalty ? guests.entries() : [])
        came.splice(0, Infinity, ...new Set(came.filter((row) => home[row] === node)))
    }
  }
}

/**
 * The ratios that each node must end between. No node may get as full as a fullest node that stays hot: balancing has
 * relieved the others on purpose.
 */
const boundsOf = ({ goal, layout }: Search, { start }: PlannerSettings) => {
  const { dimensions, load, open, perShare, rules } = layout
  const level = fullestIn(layout) <= 1 + start ? fullestIn(layout) : goal
  return {
    /** N x D */
    ceilings: load.map((now, index) => {
      const limit = Math.max(now, rules.limits?.[index] ?? Infinity) * perShare[index]!
      return Math.min(Math.max(level, fullness(layout, Math.floor(index / dimensions))), limit) + rounding
    }),
    /** N */
    floors: Float64Array.from(open, (_, node) => Math.min(1 - start, fullness(layout, node)) - rounding)
  }
}

/** A shard's data is its `size`, or else its load in all dimensions. */
const costsOf = ({ copies, cost, dimensions, lead, nodes, open, shards, shareOfAll, start }: Layout) => {
  const loads = Float64Array.from({ length: shards }, (_, shard) =>
    shareOfAll.reduce((sum, share, d) => sum + share * lead[shard * dimensions + d]!, 0)
  )
  const mean = loads.reduce((sum, load) => sum + load, 0) / shards || 1
  const costs = new Float64Array(start.length * nodes)
  for (let row = 0; row < start.length; row++) {
    const shard = Math.floor(row / copies)
    const data = cost === undefined ? loads[shard]! / mean : cost[shard]! - 1
    const held = start.subarray(shard * copies, (shard + 1) * copies)
    for (let node = 0; node < nodes; node++) {
      const handsOver = copies > 1 && row % copies === 0 && node !== held[0]
      costs[row * nodes + node] = (held.includes(node) ? 0 : movePrice + data) + (handsOver ? handoverPrice : 0)
    }
  }
  return {
    /** S x R x N: what it costs to have each copy on each node. */
    costs,
    /** The load of a mean copy, in fair shares. */
    meanShare: mean * open.reduce((sum, flag) => sum + flag, 0)
  }
}
