/**
 * Orders the moves. Repairs come first, and then whatever relieves the node that is fullest at that moment, so that a truncated plan is
 * still a good one. The moves of one wave may run concurrently.
 */
import { fullness, type Layout } from "./layout.ts"
import { arrange, type NetMoves } from "./netMoves.ts"
import { largestFirst } from "./ranking.ts"

/** Which moves are made, when, and what they do. */
export interface Schedule {
  /** M: the most urgent first. */
  readonly moves: NetMoves
  /** Those that are made, by index, in their order. */
  readonly order: Uint32Array
  /** M: -1 for a move that is not made. */
  readonly wave: Int32Array
  /** M x 4: how full the source is before and after the move, then the target. */
  readonly fullness: Float64Array
  /** The loads of the nodes when all is done. */
  readonly load: Float64Array
}

/** What a plan may do at a time. */
export interface Allowance {
  readonly maxMoves: number
  readonly movesPerNode: number
  /** Whether each source gives its shards in ascending order, so that a part of the plan still moves runs. */
  readonly hasRuns?: boolean
  /** Whether a shard moves off this node for another reason than balance: such moves come first. */
  readonly isRepair: (shard: number, from: number) => boolean
}

/** A plan in the making: loads as they are once the moves so far are done. */
type Progress = Pick<Layout, "dimensions" | "load" | "perShare">

const startFrom = ({ dimensions, perShare }: Layout, initialLoad: Float64Array): Progress => ({
  dimensions,
  perShare,
  load: initialLoad.slice()
})

/** Orders the moves and cuts the list at `maxMoves`. */
export const schedule = (
  layout: Layout,
  initialLoad: Float64Array,
  wanted: NetMoves,
  allowance: Allowance
): Schedule => {
  const byUrgency = inOrder(startFrom(layout, initialLoad), wanted, allowance)
  const moves = arrange(wanted, byUrgency, layout.dimensions)
  const progress = startFrom(layout, initialLoad)
  const waveOf = makeWaves(layout, initialLoad, moves, allowance.movesPerNode)
  const wave = new Int32Array(moves.count)
  const filled = new Float64Array(moves.count * 4)
  // The wave of each run's latest shard. No shard overtakes one that waits for room: the small ones would leave a gap for each large one.
  const runs = new Map<number, number>()
  for (let index = 0; index < moves.count; index++) {
    const [from, to] = [moves.from[index]!, moves.to[index]!]
    const earliest = runs.get(from * layout.nodes + to) ?? 0
    wave[index] = earliest < 0 ? -1 : waveOf(index, earliest)
    if (allowance.hasRuns === true) runs.set(from * layout.nodes + to, wave[index]!)
    if (wave[index]! < 0) continue
    filled[index * 4] = fullnessAt(progress, from)
    filled[index * 4 + 2] = fullness(progress, to)
    carryOut(progress, moves, index)
    filled[index * 4 + 1] = fullnessAt(progress, from)
    filled[index * 4 + 3] = fullness(progress, to)
  }
  return { moves, order: sortByWave(wave), wave, fullness: filled, load: progress.load }
}

/** Counting sort; moves of one wave keep their order, and those without a wave are left out. */
const sortByWave = (wave: Int32Array): Uint32Array => {
  let waves = 0
  for (let index = 0; index < wave.length; index++) waves = Math.max(waves, wave[index]! + 1)
  const next = new Uint32Array(waves + 1)
  for (let index = 0; index < wave.length; index++) if (wave[index]! >= 0) next[wave[index]! + 1]!++
  for (let earlier = 0; earlier < waves; earlier++) next[earlier + 1]! += next[earlier]!
  const sorted = new Uint32Array(next[waves]!)
  for (let index = 0; index < wave.length; index++)
    if (wave[index]! >= 0) sorted[next[wave[index]!]!++] = index
  return sorted
}

/** Repairs, then moves by how full their source still is when their turn comes; each source gives its largest first. */
const inOrder = (
  progress: Progress,
  moves: NetMoves,
  { hasRuns, isRepair, maxMoves }: Allowance
): Uint32Array => {
  const firsts = firstOfEachShard(moves)
  const sizes = new Float64Array(firsts.length)
  for (let rank = 0; rank < firsts.length; rank++) sizes[rank] = reliefBy(progress, moves, firsts[rank]!)
  const urgencies = new Float64Array(firsts.length)
  for (const rank of hasRuns === true ? firsts.keys() : largestFirst(sizes)) {
    const first = firsts[rank]!
    urgencies[rank] = fullnessAt(progress, moves.from[first]!)
    takeOff(progress, moves, first)
  }
  const most = urgencies.reduce((a, b) => Math.max(a, b), 0)
  for (let rank = 0; rank < firsts.length; rank++) {
    const first = firsts[rank]!
    if (isRepair(moves.shard[first]!, moves.from[first]!)) urgencies[rank] = 2 * most + 1
  }
  const ordered = new Uint32Array(moves.count)
  let count = 0
  for (const rank of largestFirst(urgencies)) {
    const end = firsts[rank + 1] ?? moves.count
    if (count + end - firsts[rank]! > maxMoves) break
    for (let index = firsts[rank]!; index < end; index++) ordered[count++] = index
  }
  return ordered.subarray(0, count)
}

/** Moves of one shard stay together: they are ranked by their first. */
const firstOfEachShard = ({ count, shard }: NetMoves): Uint32Array => {
  const firsts = new Uint32Array(count)
  let found = 0
  for (let index = 0; index < count; index++) {
    if (index === 0 || shard[index] !== shard[index - 1]) firsts[found++] = index
  }
  return firsts.subarray(0, found)
}

/**
 * Chooses waves for moves as they come: the first in which both nodes have a turn left, after the shard's own last move, and, where the
 * target has a limit, after the departures that make room. -1 for a move that would still break a limit.
 */
const makeWaves = (layout: Layout, initialLoad: Float64Array, moves: NetMoves, movesPerNode: number) => {
  const { limits } = layout.rules
  const departures = makeTurns(layout.nodes, movesPerNode)
  const arrivals = makeTurns(layout.nodes, movesPerNode)
  const lastDeparture = new Int32Array(layout.nodes).fill(-1)
  // Arrivals count at once, departures when they are done.
  const arriving = startFrom(layout, initialLoad)
  const settled = startFrom(layout, initialLoad)
  let last = { shard: -1, wave: -1 }

  return (index: number, earliest: number): number => {
    const [from, shard, to] = [moves.from[index]!, moves.shard[index]!, moves.to[index]!]
    let wave = shard === last.shard ? last.wave + 1 : earliest
    if (limits !== undefined && !fits(arriving, limits, moves, index)) {
      if (!fits(settled, limits, moves, index)) return -1
      wave = Math.max(wave, lastDeparture[to]! + 1)
    }
    for (let next = -1; next !== wave;) {
      next = wave
      wave = arrivals.firstFree(to, wave)
      if (from >= 0) wave = departures.firstFree(from, wave)
    }
    arrivals.take(to, wave)
    if (from >= 0) {
      departures.take(from, wave)
      lastDeparture[from] = Math.max(lastDeparture[from]!, wave)
    }
    last = { shard, wave }
    if (limits !== undefined) {
      bring(arriving, moves, index)
      carryOut(settled, moves, index)
    }
    return wave
  }
}

/** Counts the moves of each node and wave, up to `most`. */
const makeTurns = (nodes: number, most: number) => {
  const taken: ReadonlyArray<Array<number>> = Array.from({ length: nodes }, () => [])
  /** All earlier waves are full. */
  const open = new Int32Array(nodes)
  return {
    firstFree: (node: number, from: number): number => {
      let wave = Math.max(from, open[node]!)
      while ((taken[node]![wave] ?? 0) >= most) wave++
      return wave
    },
    take: (node: number, wave: number): void => {
      const turns = taken[node]!
      while (turns.length <= wave) turns.push(0)
      turns[wave]! += 1
      while ((turns[open[node]!] ?? 0) >= most) open[node]! += 1
    }
  }
}

const fits = (
  { dimensions, load }: Progress,
  limits: Float64Array,
  moves: NetMoves,
  index: number
): boolean => {
  const to = moves.to[index]! * dimensions
  for (let d = 0; d < dimensions; d++) {
    const amount = moves.amount[index * dimensions + d]!
    if (amount > 0 && load[to + d]! + amount > limits[to + d]!) return false
  }
  return true
}

const carryOut = (progress: Progress, moves: NetMoves, index: number): void => {
  takeOff(progress, moves, index)
  bring(progress, moves, index)
}

const takeOff = ({ dimensions, load }: Progress, moves: NetMoves, index: number): void => {
  const from = moves.from[index]! * dimensions
  if (from < 0) return
  for (let d = 0; d < dimensions; d++) load[from + d]! -= moves.amount[index * dimensions + d]!
}

const bring = ({ dimensions, load }: Progress, moves: NetMoves, index: number): void => {
  const to = moves.to[index]! * dimensions
  for (let d = 0; d < dimensions; d++) load[to + d]! += moves.amount[index * dimensions + d]!
}

const fullnessAt = (progress: Progress, node: number): number => (node < 0 ? 0 : fullness(progress, node))

/** How much less full the move leaves its source. */
const reliefBy = ({ dimensions, perShare }: Progress, moves: NetMoves, index: number): number => {
  const node = moves.from[index]! < 0 ? moves.to[index]! : moves.from[index]!
  let relief = 0
  for (let d = 0; d < dimensions; d++) {
    relief = Math.max(relief, moves.amount[index * dimensions + d]! * perShare[node * dimensions + d]!)
  }
  return relief
}
