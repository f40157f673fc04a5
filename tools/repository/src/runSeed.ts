/** The one seed of a test run. */
import { randomInt } from "node:crypto"

import type { Tier } from "./tiers.ts"

/** Small enough that a simulation can count on from any seed. */
const seedsMax = 2 ** 28

/** `chosen` if it is set; else a fresh seed in the nightly tier, and 1 in the others. Throws when `chosen` is no seed. */
export const runSeed = (chosen: string | undefined, tier: Tier | undefined): number => {
  if (chosen === undefined || chosen === "") return tier === "nightly" ? randomInt(seedsMax) : 1
  if (/^\d+$/.test(chosen) && Number(chosen) < seedsMax) return Number(chosen)
  throw new Error(`COTERIE_SEED must be a whole number below ${seedsMax}, not "${chosen}"`)
}
