/**
 * A node often reports a shard's load over the last few minutes, so the figure starts at zero after a move. Until the
 * figure has caught up or has stopped rising, the planner uses the shard's average from before the move.
 */
import { isReadable } from "../model/layout.ts"

/** After a move, a reading below this part of the average has started again. */
const restartsBelow = 0.6

/** A reading is rising if it exceeds its previous high by this part of the average. */
const riseMin = 0.01

/** A reading that has not risen for this many rounds is the true load. */
const flatRoundsMax = 24

/** Loads come in bursts if more than this number, and this part, of the unmoved shards read low. */
const bursty = { shards: 10, part: 1 / 4 }

/** The loads that are catching up, by their index in the S x D loads. */
export type Restarts = Map<number, { readonly high: number; readonly flatRounds: number }>

interface History {
  readonly average: Float64Array
  readonly restarts: Restarts
}

interface Arrivals {
  /** The shards that have just moved. */
  readonly arrived: ReadonlyArray<number>
  readonly dimensions: number
}

/**
 * Whether shards that have not moved often read as low. Then a low reading proves nothing, and ignoring it would
 * overstate the target's load.
 */
const isBursty = (
  reading: Float64Array,
  { average, restarts }: History,
  { arrived, dimensions }: Arrivals,
  d: number
): boolean => {
  const moved = new Set(arrived)
  let loaded = 0
  let low = 0
  for (let shard = 0, index = d; index < reading.length; shard++, index += dimensions) {
    if (average[index] === 0 || moved.has(shard) || restarts.has(index)) continue
    loaded += 1
    if (reading[index]! < restartsBelow * average[index]!) low += 1
  }
  return low > Math.max(bursty.shards, bursty.part * loaded)
}

/** The reading, with the average in place of each load that is catching up. It updates `restarts`. */
export const replaceRestarted = (reading: Float64Array, history: History, arrivals: Arrivals): Float64Array => {
  const { average, restarts } = history
  const { arrived, dimensions } = arrivals
  for (let d = 0; d < dimensions && arrived.length > 0; d++)
    for (const shard of isBursty(reading, history, arrivals, d) ? [] : arrived) {
      const index = shard * dimensions + d
      // A shard that moves again falls below its previous high.
      const expected = restarts.get(index)?.high ?? average[index]!
      if (isReadable(reading[index]!) && reading[index]! < restartsBelow * expected)
        restarts.set(index, { high: reading[index]!, flatRounds: 0 })
    }
  if (restarts.size === 0) return reading
  const believed = reading.slice()
  for (const [index, { flatRounds, high }] of restarts) {
    const load = reading[index]!
    const usual = average[index]!
    if (!isReadable(load)) continue
    if (load >= usual || flatRounds >= flatRoundsMax) {
      restarts.delete(index)
      continue
    }
    const isRising = load > high + riseMin * usual
    restarts.set(index, isRising ? { high: load, flatRounds: 0 } : { high, flatRounds: flatRounds + 1 })
    believed[index] = usual
  }
  return believed
}

/** The same under new shard ids. `oldIds` has each shard's former id, or -1 for a new shard. */
export const renumberRestarts = (restarts: Restarts, oldIds: ReadonlyArray<number>, dimensions: number): Restarts => {
  const renumbered: Restarts = new Map()
  for (const [shard, old] of oldIds.entries())
    for (let d = 0; d < dimensions; d++) {
      const restart = restarts.get(old * dimensions + d)
      if (restart !== undefined) renumbered.set(shard * dimensions + d, restart)
    }
  return renumbered
}
