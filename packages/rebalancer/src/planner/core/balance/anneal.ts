/**
 * Simulated annealing for small clusters. It moves or swaps random copies, and also takes steps that make things a
 * little worse, less often as time goes on. It looks for the placement that copies the least, with every node within
 * given bounds.
 *
 * A node may be out of its bounds on the way. That fault has a price, which rises for as long as the node has it. So
 * the search keeps crossing the border between good and bad placements, which is where the cheap ones are.
 */
import { copyOfLayout, type Layout, takeStep } from "../model/layout.ts"
import { wasOn } from "../model/penalty.ts"
import { copyOn, mayStep } from "../model/rules.ts"
import { randomBelow, type Search } from "../model/search.ts"
import { isTiny } from "../repair/spreadTiny.ts"
import { rounding } from "./progress.ts"

/**
 * A copy with the mean amount of data costs 1. Each move costs this on top, or many tiny copies would replace a small
 * one.
 */
const movePrice = 0.15
const handoverPrice = 0.03

/**
 * A result must save this part of what the moves cost. For less, the search would undo the scattering of ties, and take
 * most copies from the topic that fits a little better than the others.
 */
const savingMin = 0.03

/** What a fault of the size of a mean copy costs at first, and the factors by which that changes after each round. */
const firstFaultPrice = 2
const faultPriceGrowth = 1.08
const faultPriceDecay = 1.015
const triesPerRound = 100

/** A fault that no step removes must not freeze its node. */
const faultPriceMax = 1000

/** The ratios that each node must end between. */
export interface Range {
  /** N x D */
  readonly ceilings: Float64Array
  /** N */
  readonly floors: Float64Array
}

/** The rows that the search may move. */
export const movableRows = (layout: Layout): Int32Array => {
  const { copies, home, open, rules, start } = layout
  // A tiny shard may be new. Its home was then chosen for the time when it has grown, so it must not fill gaps here.
  const isKept = (row: number): boolean => (start[row]! < 0 || start[row] === home[row]) && isTiny(layout, row)
  // A resting shard's new copy has to go somewhere, and one node costs as much as another.
  const mayMove = (row: number, shard = Math.floor(row / copies)): boolean =>
    rules.resting[shard] === 0 || (!rules.pins.has(shard) && !wasOn(layout, shard, home[row]!))
  return Int32Array.from(home.keys()).filter((row) => open[home[row]!] === 1 && mayMove(row) && !isKept(row))
}

/**
 * Yields the `home` of each placement within the range that is cheaper than all before it. It leaves the search's
 * layout as it is.
 */
export function* anneal(search: Search, range: Range, tries: number): Generator<Layout["home"], undefined> {
  const { dimensions, nodes, start } = search.layout
  const rows = movableRows(search.layout)
  const trial = makeTrial(search.layout, range)
  const { faults, home } = trial
  let least = trial.cost() * (1 - savingMin)
  /** A step that helps mostly concerns a copy that has moved, or whose node has a fault. */
  const likely = rows.slice()
  let likelyCount = 0
  for (let attempt = 0, nextRound = 0, nextPass = 0; attempt < tries && search.effort > 0; attempt++) {
    if (attempt === nextRound) {
      nextRound += triesPerRound
      search.effort -= 4 * dimensions * triesPerRound
      trial.endRound()
    }
    if (attempt === nextPass) {
      // A pass over all copies must not cost more than the tries since the last one.
      nextPass += Math.max(triesPerRound, rows.length)
      likelyCount = 0
      for (const row of rows) if (home[row] !== start[row] || faults[home[row]!]! > 0) likely[likelyCount++] = row
      if (likelyCount === 0) return
    }
    const kind = randomBelow(search, 8)
    const row = kind % 2 === 0 ? likely[randomBelow(search, likelyCount)]! : rows[randomBelow(search, rows.length)]!
    const back = kind < 6 ? rows[randomBelow(search, rows.length)]! : -1
    const to = back < 0 ? randomBelow(search, nodes) : home[back]!
    // A cube has about the shape of the usual exponential, and gives the same bits on every machine.
    const chance = randomBelow(search, 1024) / 1024
    if (!trial.tryStep(row, to, back, (1 - attempt / tries) * chance * chance * chance)) continue
    if (trial.cost() >= least - rounding) continue
    least = trial.cost()
    search.effort -= home.length
    yield home.slice()
  }
}

/** A working copy in which nodes may have faults. Its limits count as faults too, so that two full nodes can swap. */
const makeTrial = (found: Layout, { ceilings, floors }: Range) => {
  const { copies, dimensions, follow, lead, nodes, open, rules, start } = found
  const layout = { ...copyOfLayout(found), rules: { ...rules, limits: undefined } }
  const { guests, home, load, perShare } = layout
  const { costs, meanShare } = costsOf(layout)
  const shardOf = start.map((_, row) => Math.floor(row / copies))
  /** D: the load that the step under consideration shifts. */
  const shifted = new Float64Array(dimensions)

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
  /** N: how far each node is out of its bounds, in fair shares. */
  const faults = Float64Array.from(open, (isOpen, node) => isOpen * faultAt(node, 1))
  const prices = faults.map(() => firstFaultPrice)
  let faulty = faults.filter((fault) => fault > 0).length
  let cost = home.reduce(
    (sum, node, row) => (node < 0 || node === start[row] ? sum : sum + costs[row * nodes + node]!),
    0
  )

  const costOf = (row: number, from: number, to: number): number =>
    costs[row * nodes + to]! - costs[row * nodes + from]!
  const heirOn = (row: number, to: number): number => (copies === 1 ? -1 : copyOn(layout, row, to))
  /** What a move, or a handover to `heir`, adds to the cost. */
  const costOfStep = (row: number, to: number, heir: number): number =>
    costOf(row, home[row]!, to) + (heir >= 0 ? costOf(heir, to, home[row]!) : 0)
  /** Adds the step's load to `shifted`. Returns false if the step is of no use. */
  const shift = (row: number, to: number, heir: number, sign: 1 | -1): boolean => {
    const shard = shardOf[row]!
    const leads = row === shard * copies
    if (heir >= 0 && (!leads || rules.resting[shard] === 1)) return false
    // Two copies that change places would only hand the lead over, which relieves no node unless leading costs more.
    if (lead === follow && (heir >= 0 || (to !== start[row] && wasOn(layout, shard, to)))) return false
    for (let d = 0, index = shard * dimensions; d < dimensions; d++, index++)
      shifted[d]! += sign * ((leads ? lead : follow)[index]! - (heir >= 0 ? follow[index]! : 0))
    return true
  }
  const take = (row: number, to: number): boolean => {
    const isAllowed = mayStep(layout, row, to, false)
    if (isAllowed) takeStep(layout, row, to)
    return isAllowed
  }
  const setFault = (node: number, fault: number): void => {
    faulty += Math.sign(fault) - Math.sign(faults[node]!)
    faults[node] = fault
  }

  return {
    home,
    faults,
    /** What the moves to this placement cost. Infinity if it has a fault. */
    cost: (): number => (faulty > 0 ? Infinity : cost),
    /** Takes `row` to the node, and `back` from there unless it is -1, if that makes things at most `tolerance` worse. */
    tryStep: (row: number, to: number, back: number, tolerance: number): boolean => {
      const from = home[row]!
      if (to === from || open[to] === 0 || (back >= 0 && shardOf[row] === shardOf[back])) return false
      const heir = heirOn(row, to)
      const backHeir = back < 0 ? -1 : heirOn(back, from)
      const added = costOfStep(row, to, heir) + (back < 0 ? 0 : costOfStep(back, from, backHeir))
      // Most steps cost too much even if they remove both nodes' faults.
      if (added - (prices[from]! * faults[from]! + prices[to]! * faults[to]!) / meanShare > tolerance) return false
      for (let d = 0; d < dimensions; d++) shifted[d] = 0
      if (!shift(row, to, heir, 1) || (back >= 0 && !shift(back, from, backHeir, -1))) return false
      const here = faultAt(from, -1)
      const there = faultAt(to, 1)
      const fined = prices[from]! * (here - faults[from]!) + prices[to]! * (there - faults[to]!)
      if (added + fined / meanShare > tolerance || !take(row, to)) return false
      if (back >= 0 && !take(back, from)) {
        takeStep(layout, row, from)
        return false
      }
      cost += added
      setFault(from, here)
      setFault(to, there)
      return true
    },
    endRound: (): void => {
      for (let node = 0; node < nodes; node++)
        prices[node] = Math.min(
          faultPriceMax,
          prices[node]! * (faults[node]! > 0 ? faultPriceGrowth : 1 / faultPriceDecay)
        )
      // A penalty may read the guests, who would otherwise grow with every step.
      for (const [node, came] of rules.penalty ? guests.entries() : [])
        came.splice(0, Infinity, ...new Set(came.filter((row) => home[row] === node)))
    }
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
