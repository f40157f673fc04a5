/**
 * The planner distrusts the loads that it reads: it averages them, and acts only on what their noise cannot explain.
 *
 * Suppose that n1 to n6 carry the same load, and each reading is off by 10 %. Some node then reads above 110 % in most
 * rounds. A planner that believed it would move shards all day, and each move would make the true balance worse.
 *
 * So each shard's load is averaged over its latest figures. The deviation of whole nodes from these averages measures
 * the noise. From the noise and the number of figures follows each node's doubt, the part by which its average may be
 * wrong, and a node is hot only beyond its doubt. Averages alone would follow a real change slowly. So if a node
 * deviates beyond noise in the same direction for two figures in a row, or for more than 15 rounds, its averages start
 * over. A change that affects all nodes alike, such as the daily cycle, is neither noise nor a jump: the averages
 * follow it.
 *
 * A figure that is read ten times is one piece of evidence. If the loop sweeps every 30 s and the monitoring system
 * refreshes every five minutes, an outlier at n1 is read ten times. Counted as ten figures, it would confirm itself as
 * a jump, fill a third of the average, and make the noise look small. So `repeats.ts` measures each figure's refresh
 * period, and the window, the doubt and a jump count figures instead of rounds. A load that never changes has no
 * period, and every reading of it counts: otherwise exact loads would stay in doubt forever.
 *
 * `restartedLoads.ts` handles the other reason for distrust: a load that starts again from zero after a move.
 */
import type { Layout } from "../model/layout.ts"
import { makeRepeats, noteRepeats, periodOf, type Repeats, roundsOf, roundsPerFigure } from "./repeats.ts"

/** Figures that an average spans at most. */
const window = 24

/** Before anything is known, single readings of a node are taken to be off by this part. */
const noiseAtFirst = 0.15

/** How many readings that first guess counts for: few, so that it matters only until there are some. */
const firstGuessWeight = 1

/** Figures of nodes that the estimate of the noise remembers. */
const noiseMemory = 400

/** Doubt covers this many standard errors; a jump is a deviation of as many standard deviations. */
const certainty = 3.5

/**
 * A deviation must last this many refresh periods to be a jump. One period may be a single figure, and a refresh may be
 * a little late.
 */
const periodsToJump = 1.25

/**
 * But never longer than this. An exact load that changes in rare steps looks like a slow refresh, and each step would
 * go unnoticed.
 */
const roundsToJumpMax = 15

/** What is remembered between snapshots; changed in place. */
export interface Steadiness {
  /** S x D: averages. */
  readonly average: Float64Array
  /** S: readings behind each average. */
  readonly readings: Uint16Array
  readonly repeats: Repeats
  /** D: squared deviations of whole nodes, relative to their averages, and how many there were. */
  readonly deviation: Float64Array
  readonly observed: Float64Array
  /** D: readings in a row in which no shard had any of it, up to `window`. */
  readonly idle: Uint8Array
  /** By id: for how many rounds in a row a node has deviated, negative if downwards. */
  suspects: ReadonlyMap<string, number>
}

/** Nothing remembered yet, for this many shards and dimensions. */
export const makeSteadiness = (shards: number, dimensions: number): Steadiness => ({
  average: new Float64Array(shards * dimensions),
  readings: new Uint16Array(shards),
  repeats: makeRepeats(shards * dimensions),
  deviation: new Float64Array(dimensions).fill(firstGuessWeight * noiseAtFirst ** 2),
  observed: new Float64Array(dimensions).fill(firstGuessWeight),
  idle: new Uint8Array(dimensions),
  suspects: new Map()
})

/** The same readings under new shard ids. `oldIds` has each shard's former id, or -1 for a new shard. */
export const renumberReadings = (memory: Steadiness, oldIds: ReadonlyArray<number>): Steadiness => {
  const dimensions = memory.observed.length
  const { average, readings, repeats } = makeSteadiness(oldIds.length, dimensions)
  const carry = (to: Float32Array | Float64Array | Uint8Array, from: ArrayLike<number>): void => {
    for (let shard = 0; shard < oldIds.length; shard++)
      for (let d = 0; d < dimensions && oldIds[shard]! >= 0; d++)
        to[shard * dimensions + d] = from[oldIds[shard]! * dimensions + d]!
  }
  carry(average, memory.average)
  for (const column of ["last", "run", "lastRun", "period"] as const) carry(repeats[column], memory.repeats[column])
  readings.set(oldIds.map((old) => memory.readings[old] ?? 0))
  return { ...memory, average, readings, repeats }
}

/** What the readings so far say. */
export interface SteadyLoads {
  /** S x D: the loads to plan with. */
  readonly load: Float64Array
  /** N x D: the part by which a node's load may be wrong. */
  readonly doubt: Float64Array
}

/** The copies `first ..< end` of each shard, and their S x D loads. */
interface Role {
  readonly first: number
  readonly end: number
  readonly loads: Float64Array
}

/**
 * Takes one more reading in. `layout` holds it; `ids` names its nodes. `carried` is N x D: what these copies cost each
 * node in this reading.
 */
export const takeReading = (
  memory: Steadiness,
  layout: Layout,
  ids: ReadonlyArray<string>,
  of: "leaders" | "followers" = "leaders"
): SteadyLoads & { readonly carried: Float64Array } => {
  const role: Role =
    of === "leaders" ? { first: 0, end: 1, loads: layout.lead } : { first: 1, end: layout.copies, loads: layout.follow }
  noteRepeats(memory.repeats, role.loads)
  const sums = sumByNode(memory, layout, role)
  forgetEndedLoads(memory, role)
  followCommonChange(memory, sums)
  const jumped = findJumps(memory, sums, ids)
  const scatter = updateAverages(memory, layout, role, jumped)
  return { load: memory.average, doubt: doubtOf(memory, sums, jumped, scatter), carried: sums.read }
}

/** Returns the `scatter` of `doubtOf`. */
const updateAverages = (
  { average, readings, repeats }: Steadiness,
  { copies, dimensions, home, nodes, shards, unreadable }: Layout,
  { end, first, loads }: Role,
  jumped: Uint8Array
): Float64Array => {
  const scatter = new Float64Array(nodes * dimensions)
  const isOnAny = (marked: Uint8Array, shard: number): boolean => {
    for (let row = shard * copies + first; row < shard * copies + end; row++)
      if (home[row]! >= 0 && marked[home[row]!] === 1) return true
    return false
  }
  const addScatter = (shard: number, d: number, off: number): void => {
    for (let row = shard * copies + first; row < shard * copies + end; row++)
      if (home[row]! >= 0) scatter[home[row]! * dimensions + d]! += off * off
  }
  for (let shard = 0; shard < shards; shard++) {
    if (isOnAny(unreadable, shard)) continue
    const starts = readings[shard] === 0 || isOnAny(jumped, shard)
    // Two readings agreed on the jump.
    readings[shard] = starts ? (readings[shard] === 0 ? 1 : 2) : Math.min(roundsOf(window), readings[shard]! + 1)
    for (let d = 0; d < dimensions; d++) {
      const index = shard * dimensions + d
      const weight = starts ? 1 : 1 / Math.min(readings[shard]!, window * roundsPerFigure(repeats, index))
      const off = loads[index]! - average[index]!
      average[index]! += weight * off
      if (!starts) addScatter(shard, d, off)
    }
  }
  return scatter
}

/** Sums over the shards that each node leads, or follows. */
interface NodeSums {
  readonly dimensions: number
  /** N x D: by this reading, and by the averages before it. */
  readonly read: Float64Array
  readonly expected: Float64Array
  /** N x D: the mean refresh period of the node's figures, weighted by their averages. */
  readonly period: Float64Array
  /** N x D: the figures behind all of the node's averages. */
  readonly figures: Float64Array
  /** N: shards, and those without an average or a reading. */
  readonly shards: Float64Array
  readonly unread: Float64Array
}

const sumByNode = (
  { average, readings, repeats }: Steadiness,
  layout: Layout,
  { end, first, loads }: Role
): NodeSums => {
  const { copies, dimensions, home, nodes, unreadable } = layout
  const sums: NodeSums = {
    dimensions,
    read: new Float64Array(nodes * dimensions),
    expected: new Float64Array(nodes * dimensions),
    shards: new Float64Array(nodes),
    unread: new Float64Array(nodes),
    period: new Float64Array(nodes * dimensions),
    figures: new Float64Array(nodes * dimensions)
  }
  for (let shard = 0; shard < layout.shards; shard++)
    for (let copy = first; copy < end; copy++) {
      const node = home[shard * copies + copy]!
      if (node < 0) continue
      sums.shards[node]! += 1
      if (readings[shard] === 0 || unreadable[node] === 1) sums.unread[node]! += 1
      for (let d = 0; d < dimensions; d++) {
        const index = shard * dimensions + d
        const at = node * dimensions + d
        const period = periodOf(repeats, index)
        sums.read[at]! += loads[index]!
        sums.expected[at]! += average[index]!
        sums.period[at]! += period * average[index]!
        // The present figure has been read before, unless it is refreshed in every round.
        sums.figures[at]! += Math.min(window, (readings[shard]! + 1) / period - 1)
      }
    }
  for (const [at, expected] of sums.expected.entries()) sums.period[at] = expected > 0 ? sums.period[at]! / expected : 1
  return sums
}

/**
 * Drops a kind of load that no shard has had for a whole window. Its averages would only shrink, all alike, and so the
 * node that was hot last would stay hot for ever.
 */
const forgetEndedLoads = ({ average, idle }: Steadiness, { loads }: Role): void => {
  const dimensions = idle.length
  for (let d = 0; d < dimensions; d++) {
    let isCarried = false
    for (let index = d; index < loads.length && !isCarried; index += dimensions) isCarried = loads[index]! > 0
    idle[d] = isCarried ? 0 : Math.min(window, idle[d]! + 1)
    if (idle[d]! < window) continue
    for (let index = d; index < average.length; index += dimensions) average[index] = 0
  }
}

/** Scales the averages by what the median node's load changed by. */
const followCommonChange = ({ average }: Steadiness, { dimensions, expected, read, unread }: NodeSums): void => {
  const changes = Array.from({ length: dimensions }, (_, d) => {
    const ratios: Array<number> = []
    for (let node = 0; node < unread.length; node++) {
      const index = node * dimensions + d
      if (unread[node] === 0 && expected[index]! > 0) ratios.push(read[index]! / expected[index]!)
    }
    const median = ratios.toSorted((a, b) => a - b)[Math.floor((ratios.length - 1) / 2)] ?? 1
    return median > 0 ? median : 1
  })
  for (const values of [average, expected]) {
    for (let index = 0; index < values.length; index++) values[index]! *= changes[index % dimensions]!
  }
}

/**
 * Marks nodes that deviate beyond noise for a second figure in the same direction; learns how much noise there is from
 * the others.
 */
const findJumps = (memory: Steadiness, sums: NodeSums, ids: ReadonlyArray<string>): Uint8Array => {
  const { deviation, observed } = memory
  const { dimensions, expected, period, read, unread } = sums
  const jumped = new Uint8Array(ids.length)
  const suspects = new Map<string, number>()
  const noise = Array.from({ length: dimensions }, (_, d) => noiseIn(memory, d))
  for (const [node, id] of ids.entries()) {
    for (let d = 0; d < dimensions; d++) {
      const index = node * dimensions + d
      if (unread[node]! > 0 || expected[index] === 0) continue
      const off = read[index]! / expected[index]! - 1
      if (Math.abs(off) > certainty * noise[d]!) {
        const direction = off > 0 ? 1 : -1
        const rounds = 1 + Math.max(0, direction * (memory.suspects.get(id) ?? 0))
        if (rounds > Math.min(roundsToJumpMax, periodsToJump * period[index]!)) jumped[node] = 1
        suspects.set(id, direction * rounds)
      }
      deviation[d]! += Math.min(off ** 2, (certainty * noise[d]!) ** 2)
      observed[d]! += 1
    }
  }
  for (const node of jumped.keys()) if (jumped[node] === 1) suspects.delete(ids[node]!)
  for (let d = 0; d < dimensions; d++) {
    const meanPeriod = ids.length === 0 ? 1 : sumIn(period, dimensions, d) / ids.length
    const fade = Math.min(1, (noiseMemory * meanPeriod) / observed[d]!)
    deviation[d]! *= fade
    observed[d]! *= fade
  }
  memory.suspects = suspects
  return jumped
}

/** Standard deviation of one reading of a node, as a part of its load. */
const noiseIn = ({ deviation, observed }: Steadiness, d: number): number => Math.sqrt(deviation[d]! / observed[d]!)

/** The sum of an N x D array in one dimension. */
const sumIn = (values: Float64Array, dimensions: number, d: number): number =>
  values.reduce((sum, value, index) => (index % dimensions === d ? sum + value : sum), 0)

/** `scatter` is N x D: the squared deviations of each node's shards from their averages, in this reading. */
const doubtOf = (
  memory: Steadiness,
  { dimensions, expected, figures, shards }: NodeSums,
  jumped: Uint8Array,
  scatter: Float64Array
): Float64Array => {
  const doubt = new Float64Array(scatter.length)
  const allShards = Math.max(1, sumIn(shards, 1, 0))
  const meanFigures = Array.from({ length: dimensions }, (_, d) => sumIn(figures, dimensions, d) / allShards)
  for (let node = 0; node < jumped.length; node++) {
    for (let d = 0; d < dimensions; d++) {
      const index = node * dimensions + d
      // A node that only follows has no readings of its own, but the shards that it follows do.
      const earlier = shards[node] === 0 ? meanFigures[d]! : figures[index]! / shards[node]!
      // After a jump the averages are this one reading.
      const behind = jumped[node] === 1 ? 1 : Math.min(window, 1 + Math.max(0, earlier))
      // A few readings of a few nodes can agree by chance. So the first guess stands as far as the node's many shards confirm it.
      const ofShards = expected[index]! > 0 ? Math.sqrt(scatter[index]!) / expected[index]! : 0
      // Readings without any load agree too. Otherwise an unused dimension would keep the first guess forever.
      const ofNodes = Math.sqrt(memory.deviation[d]! / (memory.observed[d]! + memory.idle[d]!))
      const noise = Math.max(ofNodes, Math.min(noiseAtFirst, ofShards))
      doubt[index] = (certainty * noise) / Math.sqrt(behind)
    }
  }
  return doubt
}
