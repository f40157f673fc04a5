/**
 * Orders the moves. Repairs come first, and then whatever relieves the node that is fullest at that moment, so that a
 * truncated plan is still a good one. The moves of one wave may run concurrently.
 */
import { makeScatter } from "../balance/ties.ts"
import { fullness, type Layout, type Loads } from "../model/layout.ts"
import { largestFirst } from "../model/ranking.ts"
import type { Unsettled } from "../model/unsettled.ts"
import { arrange, type NetMoves } from "./netMoves.ts"
import { makeRehearsal } from "./rehearsal.ts"
import { makeWaves } from "./waves.ts"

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
  /** Maximum number of moves in the first wave, with those in progress. */
  readonly firstWaveMax?: number | undefined
  /** `failed` of the snapshot. */
  readonly failed?: ReadonlyArray<number> | undefined
  /** The working copy before the moves. With it, tenants and failure domains are checked at each move. */
  readonly before?: Layout
  readonly unsettled?: Unsettled
  /**
   * Whether a move for balance is worth making on its own, from the loads that the earlier moves leave. Default: every
   * move is.
   */
  readonly isWorthIt?: ((before: Loads, after: Loads, nodes: ReadonlyArray<number>) => boolean) | undefined
  /** Whether each source gives its shards in ascending order, so that a part of the plan still moves runs. */
  readonly hasRuns?: boolean
  /** Shards that move first, in this order, because each may need the room that the earlier ones make. */
  readonly sequence?: ReadonlyArray<number> | undefined
  /** Whether a shard moves off this node for another reason than balance: such moves come first. */
  readonly isRepair: (shard: number, from: number) => boolean
}

const copyOf = ({ dimensions, load, perShare }: Loads): Loads => ({
  dimensions,
  perShare,
  load: load.slice()
})

/**
 * A move that lacks room is tried again after the others. Longer chains of moves that make room for each other take
 * several plans.
 */
const passesMax = 4

/** Orders the moves. It leaves out those beyond `maxMoves`, and those that are never possible. */
export const schedule = (
  layout: Layout,
  initialLoad: Float64Array,
  wanted: NetMoves,
  allowance: Allowance
): Schedule => {
  const before = { ...layout, load: initialLoad }
  const moves = arrange(wanted, inOrder(copyOf(before), wanted, allowance), before.dimensions)
  const made = {
    moves,
    wave: new Int32Array(moves.count).fill(-1),
    fullness: new Float64Array(moves.count * 4),
    ...copyOf(before)
  }
  const tryMove = makeMover(before, made, allowance)
  const firsts = firstOfEachShard(moves)
  const most = Math.min(moves.count, Math.floor(allowance.maxMoves))
  const sequence = new Uint32Array(moves.count)
  let count = 0
  /** Makes the moves of one shard, as far as they are possible. They stay in one plan, unless no plan can hold them all. */
  const tryShard = (first: number, end: number, firstWave: number): void => {
    if (made.wave[first]! < 0 && count > 0 && count + end - first > most) return
    for (let index = first, earliest = firstWave; index < end && count < most; index++) {
      if (made.wave[index]! < 0 && tryMove(index, earliest)) sequence[count++] = index
      if (made.wave[index]! < 0) return
      earliest = made.wave[index]! + 1
    }
  }
  for (let pass = 0, earlier = -1; pass < passesMax && earlier < count; pass++) {
    earlier = count
    // The wave of each run's latest shard. No shard overtakes one that waits for room: the small ones would leave a gap for each large one.
    const runs = new Map<number, number>()
    for (let rank = 0; rank < firsts.length; rank++) {
      if (count === most) break
      const first = firsts[rank]!
      const run = moves.from[first]! * before.nodes + moves.to[first]!
      const earliest = runs.get(run) ?? 0
      if (earliest >= 0) tryShard(first, firsts[rank + 1] ?? moves.count, earliest)
      if (allowance.hasRuns === true && earliest >= 0) runs.set(run, made.wave[first]!)
    }
  }
  // A move may be worth making only after a less urgent one. A caller that made it first would undo it with its next plan.
  const order = allowance.isWorthIt
    ? sequence.subarray(0, count).toSorted((one, other) => made.wave[one]! - made.wave[other]!)
    : sortByWave(made.wave)
  return { moves, order, wave: made.wave, fullness: made.fullness, load: made.load }
}

/** Returns a function that adds a move to the plan, if it is possible after the moves so far. */
const makeMover = (before: Layout, made: Loads & Omit<Schedule, "order">, allowance: Allowance) => {
  const { firstWaveMax = Infinity, isRepair, isWorthIt, movesPerNode, unsettled } = allowance
  const { fullness: filled, moves, wave } = made
  const running = unsettled?.running ?? []
  const waveOf = makeWaves(before, moves, {
    movesPerNode,
    firstWaveMax,
    running,
    gone: unsettled?.gone,
    limits: unsettled?.limits ?? before.rules.limits
  })
  const rehearsal = allowance.before && makeRehearsal(allowance.before, moves, running)
  /** A move that a rule has refused must wait for the moves that have made it possible. */
  const refused = new Set<number>()
  let lastWave = -1
  const helps = (index: number): boolean => {
    if (isWorthIt === undefined) return true
    const after = copyOf(made)
    carryOut(after, moves, index)
    return isWorthIt(made, after, [moves.from[index]!, moves.to[index]!])
  }
  return (index: number, earliest: number): boolean => {
    const from = moves.from[index]!
    const shard = moves.shard[index]!
    const to = moves.to[index]!
    if (unsettled?.shards.has(shard) === true) return false
    if (rehearsal?.allows(index, isRepair(shard, from)) === false) {
      refused.add(index)
      return false
    }
    const allowedFrom = refused.has(index) ? lastWave + 1 : (rehearsal?.firstWave(index) ?? 0)
    if (helps(index)) wave[index] = waveOf(index, Math.max(earliest, allowedFrom))
    if (wave[index]! < 0) return false
    lastWave = Math.max(lastWave, wave[index]!)
    rehearsal?.make(index, wave[index]!)
    filled[index * 4] = fullnessAt(made, from)
    filled[index * 4 + 2] = fullness(made, to)
    carryOut(made, moves, index)
    filled[index * 4 + 1] = fullnessAt(made, from)
    filled[index * 4 + 3] = fullness(made, to)
    return true
  }
}

/** Counting sort; moves of one wave keep their order, and those without a wave are left out. */
const sortByWave = (wave: Int32Array): Uint32Array => {
  let waves = 0
  for (let index = 0; index < wave.length; index++) waves = Math.max(waves, wave[index]! + 1)
  const next = new Uint32Array(waves + 1)
  for (let index = 0; index < wave.length; index++) if (wave[index]! >= 0) next[wave[index]! + 1]!++
  for (let earlier = 0; earlier < waves; earlier++) next[earlier + 1]! += next[earlier]!
  const sorted = new Uint32Array(next[waves]!)
  for (let index = 0; index < wave.length; index++) if (wave[index]! >= 0) sorted[next[wave[index]!]!++] = index
  return sorted
}

/**
 * Repairs, with their handovers first. Then moves by how full their source still is when their turn comes; each source
 * gives large ones first.
 */
const inOrder = (
  progress: Loads,
  moves: NetMoves,
  { before, failed = [], hasRuns, isRepair, sequence }: Allowance
): Uint32Array => {
  const firsts = firstOfEachShard(moves)
  const sizes = new Float64Array(firsts.length)
  for (let rank = 0; rank < firsts.length; rank++) sizes[rank] = reliefBy(progress, moves, firsts[rank]!)
  const urgencies = new Float64Array(firsts.length)
  // A plan that is cut short must not hold only the first topics, or only those that are slightly larger.
  const scatter = before && makeScatter(before)
  const scattered = scatter ? sizes.map((size, rank) => size * scatter(Math.max(0, moves.from[firsts[rank]!]!))) : sizes
  for (const rank of hasRuns === true ? firsts.keys() : largestFirst(scattered)) {
    const first = firsts[rank]!
    urgencies[rank] = fullnessAt(progress, moves.from[first]!)
    takeOff(progress, moves, first)
  }
  // Under limits, large repairs go first: small ones would scatter the room that they need.
  const isBySize = hasRuns !== true && before?.rules.limits !== undefined
  const most = urgencies.reduce((a, b) => Math.max(a, b), 0)
  for (let rank = 0; rank < firsts.length; rank++) {
    const first = firsts[rank]!
    if (isRepair(moves.shard[first]!, moves.from[first]!))
      urgencies[rank] = (2 * most + 1 + (isBySize ? Math.min(1, sizes[rank]!) / 2 : 0)) * (1 + moves.isHandOver[first]!)
  }
  const ordered = new Uint32Array(moves.count)
  let count = 0
  const ranks = largestFirst(urgencies)
  if (sequence !== undefined) {
    const turns = new Map(sequence.map((shard, turn) => [shard, turn]))
    const turnOf = (rank: number): number => turns.get(moves.shard[firsts[rank]!]!) ?? sequence.length
    ranks.sort((a, b) => turnOf(a) - turnOf(b))
  }
  // Otherwise a few moves that always fail would fill every plan.
  if (failed.length > 0 && hasRuns !== true) {
    const turns = new Map(failed.map((shard, index) => [shard, index + 1]))
    const turnOf = (rank: number): number =>
      (urgencies[rank]! > most ? 0 : failed.length + 1) + (turns.get(moves.shard[firsts[rank]!]!) ?? 0)
    ranks.sort((a, b) => turnOf(a) - turnOf(b))
  }
  for (const rank of ranks) {
    const end = firsts[rank + 1] ?? moves.count
    for (let index = firsts[rank]!; index < end; index++) ordered[count++] = index
  }
  return ordered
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

/** The loads after only these moves. */
export const loadAfter = (before: Loads, moves: NetMoves, order: Uint32Array): Float64Array => {
  const after = copyOf(before)
  for (const index of order) carryOut(after, moves, index)
  return after.load
}

const carryOut = (progress: Loads, moves: NetMoves, index: number): void => {
  takeOff(progress, moves, index)
  bring(progress, moves, index)
}

const takeOff = ({ dimensions, load }: Loads, moves: NetMoves, index: number): void => {
  const from = moves.from[index]! * dimensions
  if (from < 0) return
  for (let d = 0; d < dimensions; d++) load[from + d]! -= moves.amount[index * dimensions + d]!
}

const bring = ({ dimensions, load }: Loads, moves: NetMoves, index: number): void => {
  const to = moves.to[index]! * dimensions
  for (let d = 0; d < dimensions; d++) load[to + d]! += moves.amount[index * dimensions + d]!
}

const fullnessAt = (progress: Loads, node: number): number => (node < 0 ? 0 : fullness(progress, node))

/** How much less full the move leaves its source. */
const reliefBy = ({ dimensions, perShare }: Loads, moves: NetMoves, index: number): number => {
  const node = moves.from[index]! < 0 ? moves.to[index]! : moves.from[index]!
  let relief = 0
  for (let d = 0; d < dimensions; d++) {
    relief = Math.max(relief, moves.amount[index * dimensions + d]! * perShare[node * dimensions + d]!)
  }
  return relief
}
