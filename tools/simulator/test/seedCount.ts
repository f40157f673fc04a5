/** How many seeds a simulation runs: a twentieth, at least one, and all of them with `COTERIE_LONG=1`. */
export const seedCount = (all: number): number =>
  process.env["COTERIE_LONG"] === "1" ? all : Math.ceil(all / 20)
