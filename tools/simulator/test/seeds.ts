/** How many seeds a simulation runs: a twentieth, at least one, and all of them with `COTERIE_LONG=1`. */
export const seedCount = (all: number): number =>
  process.env["COTERIE_LONG"] === "1" ? all : Math.ceil(all / 20)

/**
 * The run's seed. A search for violations counts on from it, so each commit tries other courses. A test that expects a violation or compares a
 * measured figure keeps its own seeds.
 */
export const firstSeed = Number(process.env["COTERIE_SEED"])
