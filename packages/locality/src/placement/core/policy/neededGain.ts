/** The only rule for whether another leader would be better. Placement, `coterie check` and the web UI all use it. */

/** What a move must save. */
export interface GainLimits {
  /** In ms of an operation. */
  readonly gainMillis: number
  /** As a share of what an operation costs now, 0 to 1. */
  readonly gainRatio: number
}

/** The defaults of `minGain` and `minGainRatio`. */
export const usualGainLimits: GainLimits = { gainMillis: 5, gainRatio: 0.05 }

/**
 * The ms that another leader must save of an operation that costs `costMillis` now. Placement adds what errors of
 * measurement could feign.
 */
export const neededGain = (costMillis: number, { gainMillis, gainRatio }: GainLimits = usualGainLimits): number =>
  Math.max(gainMillis, gainRatio * costMillis)
