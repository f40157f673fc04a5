/** Seeded numbers for fuzzing: the same seed gives the same packets on every machine. */
import { seededRandom } from "@coterie/tools-wan/hub/seededRandom"

/** Draws numbers. */
export interface Draw {
  /** Uniform in [0, 1). */
  readonly next: () => number
  /** A whole number from 0 below `limit`. */
  readonly below: (limit: number) => number
  /** One of the items, of which there must be one. */
  readonly pick: <A>(items: readonly [A, ...ReadonlyArray<A>]) => A
}

/** A generator for a seed. */
export const drawFrom = (seed: number): Draw => {
  const next = seededRandom(seed)
  const below = (limit: number): number => Math.floor(next() * limit)
  return { next, below, pick: (items) => items[below(items.length)] ?? items[0] }
}
