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

/** Terms from here on count milliseconds, as those of every store do. As seconds, this is the year 2242. */
export const millisTermMin = 2 ** 33

/** A voters' term in seconds, for tokens that have no room for milliseconds. */
export const inSeconds = (term: number): number => (term < millisTermMin ? term : Math.floor(term / 1000))

/**
 * The voters' next term. In milliseconds it is a whole second, so that `inSeconds` rises with every term too.
 *
 * `mayLeap` changes the unit. That term skips the current second, in which a store may have given out its last token.
 */
export const termAfter = (highest: number, clockSeconds: number, mayLeap: boolean): number => {
  const seconds = Math.max(inSeconds(highest) + 1, clockSeconds)
  if (highest >= millisTermMin) return seconds * 1000
  const leapt = Math.max(seconds, clockSeconds + 1) * 1000
  return mayLeap && leapt >= millisTermMin ? leapt : seconds
}
