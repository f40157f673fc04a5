/**
 * Terms follow the clock, so that tokens keep rising after a restore, in another store, or without the state files. The
 * clock is only a floor: while earlier terms are remembered, no clock can make a term fall.
 */

/** The year 2097. Voters ignore a term that is 2^32 above their own, so a later clock is taken for a broken one. */
const secondsMax = 2 ** 32 - 2 ** 28

/** The least term at this time of day, where a term has room for seconds only. */
export const clockTerm = (wallMillis: number): number => {
  const seconds = Math.floor(wallMillis / 1000)
  return seconds > 0 && seconds < secondsMax ? seconds : 0
}
