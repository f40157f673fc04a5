export const hasAllSeeds = process.env["COTERIE_TIER"] === "nightly"

/** Where every search starts: always the same in the gate, and fresh at night. */
export const firstSeed = Number(process.env["COTERIE_SEED"])

/** How many seeds a simulation runs: all in the nightly run, and otherwise a twentieth and at least one. */
export const seedCount = (all: number): number => (hasAllSeeds ? all : Math.ceil(all / 20))

export const seedsFrom = (first: number, count: number) => Array.from({ length: count }, (_, index) => first + index)

/** The seeds of a search. */
export const searchSeeds = (all: number) => seedsFrom(firstSeed, seedCount(all))

/**
 * What the first run that fails says, among a few from a seed that is known to find a planted mistake. A change of
 * timing changes what a seed does, so the search goes on from there. If it ends without a failure, find a new seed.
 */
export const findFrom = (known: number, failureOf: (seed: number) => string | undefined, count = 40) => {
  for (const seed of seedsFrom(known, count)) {
    const failure = failureOf(seed)
    if (failure !== undefined) return failure
  }
  return undefined
}
