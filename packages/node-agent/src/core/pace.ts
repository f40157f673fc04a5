/** Estimates the time until nothing is left, from the rate of progress so far. */

/** The observed progress of a decreasing count. */
export interface Pace {
  /** When it was last seen whole, and how much there was. */
  readonly startMillis: number
  readonly startCount: number
  /** What is left, and since when. */
  readonly count: number
  readonly sinceMillis: number
}

/** Time without progress after which the estimate restarts. Nothing moves between two sweeps either. */
const stalledMillis = 120_000

/** Adds a sample; `before` is undefined for the first. The time before the first move is not counted. */
export const notePace = (before: Pace | undefined, count: number, nowMillis: number): Pace => {
  const anew = { startMillis: nowMillis, startCount: count, count, sinceMillis: nowMillis }
  if (before === undefined || count > before.count) return anew
  if (count < before.count) return { ...before, count, sinceMillis: nowMillis }
  const isWaiting = count === before.startCount || nowMillis - before.sinceMillis > stalledMillis
  return isWaiting ? anew : before
}

/** How long the rest takes at the pace so far; undefined until something has left. */
export const etaMillis = ({ count, startCount, startMillis }: Pace, nowMillis: number): number | undefined => {
  if (count === 0) return 0
  const gone = startCount - count
  return gone === 0 ? undefined : (count * (nowMillis - startMillis)) / gone
}
