/**
 * This phase is a local search. The fullest node gives away one copy, or swaps two, whenever that lowers the load of
 * the fuller of the two nodes. Each step improves a pair, so the search terminates. If a node has no such step, the
 * search tries the next node.
 */
import {
  copiesAt,
  firstLoadOf,
  fullestIn,
  fullness,
  fullnessWith,
  type Layout,
  loadsOf,
  place,
  restore,
  standingOf
} from "../model/layout.ts"
import { copyOn, mayBalance } from "../model/rules.ts"
import { candidates, findRoomy, randomBelow, type Search } from "../model/search.ts"
import { repack } from "../repair/repack.ts"
import { gainNeeded, isWorthCopying } from "./copyCost.ts"
import { overloadAt } from "./progress.ts"

/** A step must lower the fullness by this much of a fair share: less is not worth a move. */
const gainMin = 1e-3

/** Nodes tried as partners in a large cluster. */
const partnersMax = 12

/** Copies tried on each side; all of them on small nodes. */
const copiesMax = 48

/** Looks for roomy nodes again after this many steps. */
const stepsPerScan = 64

/** Relieves the fullest nodes until none is above the goal or all that are have no step left. */
export const relieve = (search: Search, mayExchange = true): void => {
  const { goal, layout } = search
  const stuck = new Uint8Array(layout.nodes)
  let hasImproved = false
  for (let step = 0; search.effort > 0; step++) {
    if (step % stepsPerScan === 0) findRoomy(search)
    const node = fullestNode(search, stuck)
    if (node >= 0 && fullness(layout, node) > goal) {
      if (improve(search, node, mayExchange)) hasImproved = true
      else stuck[node] = 1
    } else if (hasImproved && stuck.includes(1)) {
      // What others gave and took since may have opened a way.
      stuck.fill(0)
      hasImproved = false
    } else return
  }
}

/** A sequence takes several moves, so it must lower the fullest of its nodes by this part. */
export const sequenceGainMin = 0.02

/** The parts by which `relieveTogether` should try to lower the fullest node, in this order. */
export const sequenceGains = [0.1, 0.05, sequenceGainMin]

/**
 * Tries to lower the fullest node by the part `gain`, with up to `most` steps that need each other. Returns their
 * shards in order, or none if the steps are not worth making.
 */
export const relieveTogether = (search: Search, gain: number, most: number): ReadonlyArray<number> => {
  const { goal, layout } = search
  const before = { ...layout, ...standingOf(layout) }
  const steps = repack(search, { ceiling: Math.max(goal, fullestIn(layout) * (1 - gain)), most })
  const peakIn = (loads: Layout): number =>
    Math.max(0, ...steps.flatMap(({ from, to }) => [fullness(loads, from), fullness(loads, to)]))
  const copied = steps.filter(({ row, to }) => copyOn(before, row, to) < 0)
  const needed = copied.reduce((sum, { row }) => sum + gainNeeded(before, row), 0)
  if (peakIn(before) - peakIn(layout) >= Math.max(needed, peakIn(before) * sequenceGainMin))
    return steps.map(({ shard }) => shard)
  restore(layout, before)
  return []
}

const fullestNode = (search: Search, stuck: Uint8Array): number => {
  const { layout } = search
  let fullest = -1
  let most = 0
  for (let node = 0; node < layout.nodes; node++) {
    if (layout.open[node] === 0 || stuck[node] === 1) continue
    const ratio = fullness(layout, node)
    if (ratio > most) {
      most = ratio
      fullest = node
    }
  }
  search.effort -= layout.nodes * layout.dimensions
  return fullest
}

/** `row` goes to `to`, and `back` comes from there unless it is -1. */
interface Step {
  readonly row: number
  readonly to: number
  readonly back: number
  /** Fullness of the fuller of both nodes afterwards. */
  readonly peak: number
}

const improve = (search: Search, node: number, mayExchange: boolean): boolean => {
  const { goal, layout } = search
  const own = sample(search, weightyCopies(search, node))
  const partners = candidates(search, partnersMax).filter((partner) => partner !== node)
  const idle: Step = { row: -1, to: -1, back: -1, peak: fullness(layout, node) - gainMin }
  const givenTo = (partner: number) => (mayExchange ? own : own.filter((row) => helpsAlone(search, row, partner)))
  const move = partners.reduce((best, partner) => tryMoves(search, givenTo(partner), partner, best), idle)
  // An exchange costs two moves: only where one is not enough.
  const best =
    move.peak <= goal || !mayExchange
      ? move
      : partners.reduce((found, partner) => tryExchanges(search, own, partner, found), move)
  if (best.row < 0) return false
  if (best.back >= 0) place(layout, best.back, -1)
  place(layout, best.row, best.to)
  if (best.back >= 0) place(layout, best.back, node)
  return true
}

/** The node's copies that may move. */
const movableCopies = (search: Search, node: number): Int32Array => {
  const { layout } = search
  const rows = copiesAt(layout, node)
  search.effort -= rows.length
  return rows.filter((row) => layout.rules.resting[Math.floor(row / layout.copies)] === 0)
}

/**
 * Those without which the node would be less full by what a step has to gain: most copies are too small to be worth a
 * try.
 */
const weightyCopies = (search: Search, node: number): Int32Array => {
  const { layout } = search
  const enough = fullness(layout, node) - gainMin
  const rows = movableCopies(search, node)
  search.effort -= rows.length * layout.dimensions
  return rows.filter((row) => fullnessWith(layout, node, row, -1) <= enough)
}

/** All of them when they are few. */
const sample = (search: Search, rows: Int32Array, most = copiesMax): Int32Array =>
  rows.length <= most ? rows : Int32Array.from({ length: most }, () => rows[randomBelow(search, rows.length)]!)

const tryMoves = (search: Search, own: Int32Array, partner: number, found: Step): Step => {
  const { goal, layout } = search
  let best = found
  // Any move that reaches the goal will do. The best one would come from the same topic on every node.
  const first = randomBelow(search, own.length)
  for (let offset = 0; offset < own.length && (best === found || best.peak > goal); offset++) {
    const row = own[(first + offset) % own.length]!
    const peak = Math.max(fullnessWith(layout, layout.home[row]!, row, -1), fullnessWith(layout, partner, row, 1))
    if (peak < best.peak && mayBalance(layout, row, partner) && isWorthCopying(layout, row, partner))
      best = { row, to: partner, back: -1, peak }
  }
  search.effort -= 2 * own.length * layout.dimensions
  return best
}

/**
 * A move may lower the fullest node a little and overload its target. No plan holds that move alone, so it must not
 * take the room of better ones.
 */
const helpsAlone = ({ goal, layout }: Search, row: number, to: number): boolean => {
  const change = (node: number, sign: 1 | -1): number =>
    overloadAt(fullnessWith(layout, node, row, sign), goal) - overloadAt(fullness(layout, node), goal)
  return change(layout.home[row]!, -1) + change(to, 1) < 0
}

const tryExchanges = (search: Search, own: Int32Array, partner: number, found: Step): Step => {
  const { layout } = search
  if (layout.open[partner] === 0) return found
  // Light copies suit a partner with room, heavy ones a partner that is full of something else.
  const half = copiesMax / 2
  const theirs = [
    ...sample(search, movableCopies(search, partner), half),
    ...sample(search, weightyCopies(search, partner), half)
  ]
  let best = found
  for (const row of own) {
    for (const back of theirs) {
      const peak = peakAfterExchange(layout, row, back)
      if (
        peak < best.peak &&
        fullness(layout, layout.home[row]!) - peak >= gainNeeded(layout, row) + gainNeeded(layout, back) &&
        mayBalance(layout, row, partner) &&
        mayBalance(layout, back, layout.home[row]!)
      ) {
        best = { row, to: partner, back, peak }
      }
    }
  }
  search.effort -= 2 * own.length * theirs.length * layout.dimensions
  return best
}

const peakAfterExchange = (layout: Layout, row: number, back: number): number => {
  const { dimensions, home, load, perShare } = layout
  const rowLoads = loadsOf(layout, row)
  const backLoads = loadsOf(layout, back)
  const rowFirst = firstLoadOf(layout, row)
  const backFirst = firstLoadOf(layout, back)
  const here = home[row]! * dimensions
  const there = home[back]! * dimensions
  let peak = 0
  for (let d = 0; d < dimensions; d++) {
    const shift = rowLoads[rowFirst + d]! - backLoads[backFirst + d]!
    const ours = (load[here + d]! - shift) * perShare[here + d]!
    const other = (load[there + d]! + shift) * perShare[there + d]!
    if (ours > peak) peak = ours
    if (other > peak) peak = other
  }
  return peak
}
