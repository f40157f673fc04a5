/** Which test files each tier runs. `COTERIE_TIER` chooses the tier; without it, Vitest runs any file that you name. */

const tiers = ["quick", "gate", "nightly"] as const

export type Tier = (typeof tiers)[number]

/** Throws when the text names no tier. */
export const tierOf = (text: string | undefined): Tier | undefined => {
  if (text === undefined || text === "") return undefined
  const tier = tiers.find((name) => name === text)
  if (tier === undefined) throw new Error(`COTERIE_TIER must be quick, gate or nightly, not "${text}"`)
  return tier
}

const suffixed = (suffix: string): string => `{packages,tools}/*/test/**/*${suffix}.test.ts`

/** A test file has at most one of these suffixes. */
export const files = {
  any: suffixed(""),
  long: suffixed(".long"),
  sim: suffixed(".sim"),
  e2e: suffixed(".e2e"),
  nightly: suffixed(".nightly")
}

/** The tests with real processes that `npm test` runs. None needs an engine. */
export const quickEndToEnd = [
  "packages/election/test/jobs.e2e.test.ts",
  "packages/membership/test/SwimMembership.e2e.test.ts",
  "packages/node-agent/test/e2e/cluster.e2e.test.ts",
  "packages/rebalancer/test/runShards.e2e.test.ts"
]

/** A part of the nightly run. */
interface Part {
  /** Matches the paths of its `.nightly` files. */
  readonly paths: RegExp
  /** The cores that one of its files keeps busy. */
  readonly cores: number
}

/** Each part takes at most 20 minutes on two cores. A file belongs to the first part that matches it. */
export const nightlyParts: Readonly<Record<string, Part>> = {
  // Only computes. It also runs every unit test and simulation of the gate, with the night's seed.
  search: { paths: /^tools\/(simulator\/|bench\/test\/(fuzz|judge)\/)/, cores: 1 },
  libraries: { paths: /^packages\/(membership|election|locality)\//, cores: 0.5 },
  shards: { paths: /^packages\/rebalancer\//, cores: 0.7 },
  contract: { paths: /^packages\/node-agent\/test\/contract\//, cores: 2 },
  engines: { paths: /^packages\/node-agent\/test\/engines\//, cores: 0.5 },
  platform: { paths: /^packages\/node-agent\/test\/(features|e2e\/systemd)\//, cores: 0.7 },
  ui: { paths: /^packages\/node-agent\/test\/(ui|dev)\//, cores: 1 },
  agent: { paths: /^packages\/node-agent\//, cores: 0.7 },
  "host-trials": { paths: /^tools\/trials\/test\/replicas\/builtIn\//, cores: 2 },
  "platform-trials": { paths: /^tools\/trials\/test\/replicas\//, cores: 2 },
  smoke: { paths: /^tools\/\w+\/test\/smoke\./, cores: 1 },
  trials: { paths: /^tools\/(trials|bench|wan|engines)\//, cores: 1 },
  runtimes: { paths: /^tools\/repository\//, cores: 1 }
}

/** The part that runs this `.nightly` file, whose path starts at the repository's root. */
export const partOf = (path: string): string | undefined =>
  Object.entries(nightlyParts).find(([, { paths }]) => paths.test(path))?.[0]
