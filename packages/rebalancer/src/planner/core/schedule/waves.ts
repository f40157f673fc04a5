/**
 * Chooses the wave of each move. The moves of one wave run concurrently, so none of them may need the room that another
 * one frees.
 */
import type { Layout } from "../model/layout.ts"
import { hasSeats } from "../model/tenants.ts"
import type { Unsettled } from "../model/unsettled.ts"
import type { NetMoves } from "./netMoves.ts"

/** What the waves must respect. */
export interface WaveLimits {
  readonly movesPerNode: number
  /** The moves in progress, which count as part of the first wave. */
  readonly running: Unsettled["running"]
  readonly gone: Unsettled["gone"] | undefined
  /** Maximum number of moves in the first wave. */
  readonly firstWaveMax: number
  /** N x D */
  readonly limits: Float64Array | undefined
}

/**
 * Returns a function that takes moves as they come, and gives each the first wave from `earliest` on in which both
 * nodes have a turn left, and which follows the moves that make room for it. It gives -1 to a move that would still
 * break a limit.
 */
export const makeWaves = (
  layout: Layout,
  moves: NetMoves,
  { firstWaveMax, gone, limits, movesPerNode, running }: WaveLimits
) => {
  const turns = () => makeTurns(layout.nodes, movesPerNode)
  // A handover moves no data, so it does not wait for a copy's turn.
  const ofCopies = { departures: turns(), arrivals: turns() }
  const ofHandovers = { departures: turns(), arrivals: turns() }
  const room = limits && makeRoom(layout, moves, limits)
  const seats = makeSeats(layout, moves, running)
  const sends = (node: number): boolean => node >= 0 && gone?.[node] !== 1
  for (const { from, isHandOver, mayBeHandOver, to } of running) {
    const kinds = isHandOver ? [ofHandovers] : mayBeHandOver ? [ofHandovers, ofCopies] : [ofCopies]
    for (const { arrivals, departures } of kinds) {
      if (sends(from)) departures.take(from, 0)
      if (to >= 0) arrivals.take(to, 0)
    }
  }
  let inFirstWave = running.length

  return (index: number, earliest: number): number => {
    const from = moves.from[index]!
    const to = moves.to[index]!
    const isHandOver = moves.isHandOver[index] === 1
    const { arrivals, departures } = isHandOver ? ofHandovers : ofCopies
    let wave = Math.max(earliest, room?.firstWave(index) ?? 0, isHandOver ? 0 : seats.firstWave(index))
    if (wave === Infinity) return -1
    if (wave === 0 && inFirstWave >= firstWaveMax) wave = 1
    for (let next = -1; next !== wave;) {
      next = wave
      wave = arrivals.firstFree(to, wave)
      if (sends(from)) wave = departures.firstFree(from, wave)
    }
    if (wave === 0) inFirstWave++
    arrivals.take(to, wave)
    if (sends(from)) departures.take(from, wave)
    seats.take(index, wave)
    room?.take(index, wave)
    return wave
  }
}

/** A tenant with `perNodeMax` or `spread` sends a copy to a node only after its other copies have left that node. */
const makeSeats = (layout: Layout, moves: NetMoves, running: Unsettled["running"]) => {
  const {
    nodes,
    rules: { tenants }
  } = layout
  /** By tenant and node: the wave after the last one in which a copy leaves. */
  const vacated = new Map<number, number>()
  const keyOf = (shard: number, node: number): number => {
    const tenant = tenants?.ofShard[shard] ?? -1
    return node >= 0 && tenant >= 0 && hasSeats(layout, tenant, node) ? tenant * nodes + node : -1
  }
  for (const { from, shard } of running) if (keyOf(shard, from) >= 0) vacated.set(keyOf(shard, from), 1)
  return {
    firstWave: (index: number): number => vacated.get(keyOf(moves.shard[index]!, moves.to[index]!)) ?? 0,
    take: (index: number, wave: number): void => {
      const key = keyOf(moves.shard[index]!, moves.from[index]!)
      if (key >= 0) vacated.set(key, Math.max(wave + 1, vacated.get(key) ?? 0))
    }
  }
}

/** Either end of a move can gain load: a leader that hands over does so where following costs more than leading. */
const makeRoom = ({ dimensions, load }: Layout, moves: NetMoves, limits: Float64Array) => {
  // Gains count at once, and relief when its move is done.
  const peak = load.slice()
  const settled = load.slice()
  /** N x D: the wave after the last one that brings relief. */
  const relieved = new Int32Array(load.length)
  const forEachChange = (index: number, visit: (at: number, change: number) => void): void => {
    for (let d = 0; d < dimensions; d++) {
      const amount = moves.amount[index * dimensions + d]!
      visit(moves.to[index]! * dimensions + d, amount)
      if (moves.from[index]! >= 0) visit(moves.from[index]! * dimensions + d, -amount)
    }
  }
  return {
    /** Infinity if the move does not fit, whatever it waits for. */
    firstWave: (index: number): number => {
      let wave = 0
      forEachChange(index, (at, change) => {
        if (change <= 0 || peak[at]! + change <= limits[at]!) return
        wave = settled[at]! + change > limits[at]! ? Infinity : Math.max(wave, relieved[at]!)
      })
      return wave
    },
    take: (index: number, wave: number): void =>
      forEachChange(index, (at, change) => {
        settled[at]! += change
        if (change > 0) peak[at]! += change
        if (change < 0) relieved[at] = Math.max(relieved[at]!, wave + 1)
      })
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
