export const hasAllSeeds = process.env["COTERIE_TIER"] === "nightly"

/** How many seeds a simulation runs: all in the nightly run, and otherwise a twentieth and at least one. */
export const seedCount = (all: number): number => (hasAllSeeds ? all : Math.ceil(all / 20))
