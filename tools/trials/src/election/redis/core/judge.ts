/** Reads what the contenders of one system believed. */

/** The systems that contend side by side. */
export const systems = ["Coterie", "redlock", "SET NX PX"] as const

/** A time in which one process believed that it led, on the machine's monotonic clock. */
export interface Reign {
  readonly token: number
  readonly fromMillis: number
  untilMillis: number
}

/** What the reigns show. */
export interface Verdict {
  readonly twoLeadersMillis: number
  readonly noLeaderMillis: number
  /** Reigns with a token that an earlier one had. */
  readonly sharedTokens: number
  /** Reigns that began with a token below an earlier one. A fenced resource refuses all their writes. */
  readonly fallenTokens: number
}

/** Judges the reigns that began, and the time that passed, from `fromMillis` until `untilMillis`. */
export const judge = (reigns: ReadonlyArray<Reign>, fromMillis: number, untilMillis: number): Verdict => {
  const ordered = reigns.toSorted((one, other) => one.fromMillis - other.fromMillis)
  const count = (breaks: (reign: Reign, earlier: Reign) => boolean) =>
    ordered.filter(
      (reign, index) =>
        reign.fromMillis >= fromMillis &&
        reign.fromMillis < untilMillis &&
        ordered.slice(0, index).some((earlier) => breaks(reign, earlier))
    ).length
  const moments = [fromMillis, untilMillis, ...reigns.flatMap((reign) => [reign.fromMillis, reign.untilMillis])]
    .filter((moment) => moment >= fromMillis && moment <= untilMillis)
    .toSorted((one, other) => one - other)
  const timeWith = (matches: (leaders: number) => boolean) =>
    moments.reduce((sum, moment, index) => {
      const leaders = reigns.filter((reign) => reign.fromMillis <= moment && moment < reign.untilMillis).length
      return matches(leaders) ? sum + (moments[index + 1] ?? moment) - moment : sum
    }, 0)
  return {
    twoLeadersMillis: timeWith((leaders) => leaders > 1),
    noLeaderMillis: timeWith((leaders) => leaders === 0),
    sharedTokens: count((reign, earlier) => reign.token === earlier.token),
    fallenTokens: count((reign, earlier) => reign.token < earlier.token)
  }
}
