/** `.ci/run` runs the long files with `COTERIE_FEW_SEEDS=1`, and leaves the other seeds to `.ci/nightly`. */
export const hasAllSeeds = process.env["COTERIE_LONG"] === "1" && process.env["COTERIE_FEW_SEEDS"] !== "1"

/** How many seeds a simulation runs: all, or a twentieth and at least one. */
export const seedCount = (all: number): number => (hasAllSeeds ? all : Math.ceil(all / 20))
