/** How fresh the result of a read must be. */

/**
 * A level as users write it. `strong` sees every write that was acknowledged before the read began,
 * `bounded_staleness:2` every write that was acknowledged 2 seconds before, and `eventual` whatever the replica has.
 */
export type ReadLevel = "strong" | "eventual" | `bounded_staleness:${number}`

const bounded = /^bounded_staleness:(\d+\.?\d*|\.\d+)$/

/**
 * The staleness that a level allows, in ms: 0 for `strong`, infinite for `eventual`. For anything else, a sentence that
 * names the three forms.
 */
export const stalenessMillisOf = (level: unknown): number | string => {
  if (level === "strong") return 0
  if (level === "eventual") return Number.POSITIVE_INFINITY
  const seconds = typeof level === "string" ? Number(bounded.exec(level)?.[1]) : Number.NaN
  if (seconds > 0) return seconds * 1000
  const given = typeof level === "string" ? JSON.stringify(level.slice(0, 100)) : `a value of type ${typeof level}`
  return `${given} is not a read level; use "strong", "eventual", or "bounded_staleness:<seconds>" with seconds above 0, such as "bounded_staleness:2"`
}
