/**
 * Measures for how many rounds the source repeats each figure before it refreshes it. `steadiness.ts` explains what
 * follows from that.
 */

/** A figure that has not changed for more rounds than this is a constant, not an old measurement. */
const roundsMax = 120

/** S x D; changed in place. A run is a number of rounds in a row with the same figure. */
export interface Repeats {
  /** Single precision: a figure that is added up anew for each reading may differ in its last bits. */
  readonly last: Float32Array
  /** The present run, up to one above `roundsMax`. 0 before the first reading. */
  readonly run: Uint8Array
  /** The run before it. 0 if the figure has never changed. */
  readonly lastRun: Uint8Array
  /**
   * Rounds between two refreshes: the shorter of the last two complete runs, because a single long run may be a
   * constant load that then changed. 0 while that is unknown, and for a constant.
   */
  readonly period: Uint8Array
}

export const makeRepeats = (figures: number): Repeats => ({
  last: new Float32Array(figures),
  run: new Uint8Array(figures),
  lastRun: new Uint8Array(figures),
  period: new Uint8Array(figures)
})

/** Takes one reading of all figures in. */
export const noteRepeats = ({ last, lastRun, period, run }: Repeats, loads: Float64Array): void => {
  for (let index = 0; index < loads.length; index++) {
    if (run[index]! > roundsMax) period[index] = lastRun[index] = 0
    if (Math.fround(loads[index]!) === last[index]) {
      run[index] = Math.min(roundsMax + 1, run[index]! + 1)
      continue
    }
    period[index] = Math.min(run[index]!, lastRun[index]!)
    lastRun[index] = run[index]! > roundsMax ? 0 : run[index]!
    run[index] = 1
    last[index] = loads[index]!
  }
}

/** Rounds that make one piece of evidence about this figure, at least 1. */
export const periodOf = ({ period }: Repeats, index: number): number => Math.max(1, period[index]!)

/**
 * The same, but longer if a refresh is overdue: a source that hangs must not fill the average with its last figure. A
 * repeated zero is no sign of that, because an idle shard reports it from the best of sources.
 */
export const roundsPerFigure = ({ last, period, run }: Repeats, index: number): number =>
  Math.max(1, period[index]!, period[index] === 0 || last[index] === 0 ? 0 : run[index]!)

/** Rounds that `count` figures can last. */
export const roundsOf = (count: number): number => count * roundsMax
