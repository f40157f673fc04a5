/**
 * Seeded randomness: the same seed gives the same numbers on every machine (sfc32 by Chris Doty-Humphrey, public
 * domain).
 */
export interface Random {
  /** Uniform in [0, 1). */
  next(): number
  /** Uniform in [from, to). */
  between(from: number, to: number): number
  /** True with the given probability. */
  chance(probability: number): boolean
  /** One of the items. Dies on an empty list. */
  pick<A>(items: ReadonlyArray<A>): A
}

/** A generator for a seed; any integer will do. */
export const makeRandom = (seed: number): Random => {
  let a = 0x9e3779b9 ^ seed
  let b = 0x243f6a88
  let c = 0xb7e15162 + Math.imul(seed, 0x85ebca6b)
  let counter = 1
  const next = (): number => {
    const sum = (a + b + counter) | 0
    counter = (counter + 1) | 0
    a = b ^ (b >>> 9)
    b = (c + (c << 3)) | 0
    c = (c << 21) | (c >>> 11)
    c = (c + sum) | 0
    return (sum >>> 0) / 4294967296
  }
  for (let warmUp = 0; warmUp < 15; warmUp++) next()
  return {
    next,
    between: (from, to) => from + next() * (to - from),
    chance: (probability) => next() < probability,
    pick: <A>(items: ReadonlyArray<A>) => {
      if (items.length === 0) throw new RangeError("cannot pick from an empty list")
      return items[Math.floor(next() * items.length)] as A
    }
  }
}
