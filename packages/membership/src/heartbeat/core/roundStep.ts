/**
 * Shifts the rounds of a voter into step with those of the first voter. No longer used: it saved 2 % of a voter's
 * processor time.
 */

/**
 * Shares of the interval by which one round may move. An earlier round must leave the beats before it their time; a
 * later one delays leases.
 */
const earlierShareMax = 0.04
const laterShareMax = 0.005

/** A round that is ahead by less than this share waits. Any other round catches up, which is faster. */
const aheadShareMax = 0.1

/**
 * The rest after a round. `sinceBeatMillis` is the time since the first voter's last beat arrived.
 *
 * @deprecated Rounds are no longer shifted.
 */
export const restInStep = (intervalMillis: number, sinceBeatMillis: number): number => {
  if (sinceBeatMillis >= 2 * intervalMillis) return intervalMillis
  const behindMillis = sinceBeatMillis % intervalMillis
  const aheadMillis = intervalMillis - behindMillis
  return aheadMillis < aheadShareMax * intervalMillis
    ? intervalMillis + Math.min(aheadMillis, laterShareMax * intervalMillis)
    : intervalMillis - Math.min(behindMillis, earlierShareMax * intervalMillis)
}
