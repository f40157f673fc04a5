import { globSync } from "node:fs"
import { availableParallelism } from "node:os"
import { join } from "node:path"

import { defaultServerConditions } from "vite"
import { configDefaults, defineConfig, type TestUserConfig } from "vitest/config"

import { makeReporter } from "./tools/repository/src/makeReporter.ts"
import { runSeed } from "./tools/repository/src/runSeed.ts"
import { files, nightlyParts, partOf, quickEndToEnd, tierOf } from "./tools/repository/src/tiers.ts"

/** Resolve workspace packages to `src/` (no build needed) through the `@coterie/source` export condition. */
const conditions = ["@coterie/source", ...defaultServerConditions]

const tier = tierOf(process.env["COTERIE_TIER"])
// Vitest loads this file again for each project, and all must get the same seed.
const seed = runSeed(process.env["COTERIE_SEED"], tier)
process.env["COTERIE_SEED"] = String(seed)

const cores = availableParallelism()
const tool = (name: string) => join(import.meta.dirname, "tools/repository/src", name)

/** Files share the modules of their worker: loading them anew took longer than most tests. */
const computing = {
  isolate: false,
  // Concurrent cases mostly wait for deadlines, which are long enough for a busy machine.
  maxConcurrency: 20
} satisfies TestUserConfig

/** In CI, long tests and simulations run at a low priority, so a busy machine leaves them little time. */
const patient = { ...computing, testTimeout: 1_200_000 } satisfies TestUserConfig

const withProcesses = {
  globalSetup: "packages/node-agent/test/e2e/bundlePrograms.ts",
  setupFiles: tier === "gate" || tier === "nightly" ? [tool("wait-for-cores.ts")] : []
} satisfies TestUserConfig

const unit = {
  ...computing,
  name: "unit",
  include: [files.any],
  exclude: [files.long, files.sim, files.e2e, files.nightly]
}

const gate = [
  unit,
  { ...patient, name: "long", include: [files.long] },
  { ...patient, name: "sim", include: [files.sim] },
  { ...withProcesses, name: "e2e", include: [files.e2e] }
]

const nightlyPart = (name: string, groupOrder: number) => {
  const { own = [], others = [] } = Object.groupBy(globSync(files.nightly), (path) =>
    partOf(path) === name ? "own" : "others"
  )
  return {
    ...(name === "search"
      ? { ...patient, include: [files.any], exclude: [files.e2e, ...others] }
      : { ...withProcesses, include: own }),
    name,
    maxWorkers: Math.ceil(cores / (nightlyParts[name]?.cores ?? 1)),
    sequence: { groupOrder }
  }
}

const projects = {
  quick: () => [unit, { ...withProcesses, name: "e2e", include: quickEndToEnd }],
  gate: () => gate,
  nightly: () => Object.keys(nightlyParts).map((name, index) => nightlyPart(name, index)),
  any: () => [...gate, { ...withProcesses, name: "nightly", include: [files.nightly] }]
}[tier ?? "any"]()

export default defineConfig({
  resolve: { conditions },
  ssr: { resolve: { conditions } },
  test: {
    // Workers and the programs that they start share compiled code.
    env: { NODE_COMPILE_CACHE: join(import.meta.dirname, ".cache/compiled") },
    setupFiles: [tool("test-setup.ts")],
    reporters: [...configDefaults.reporters, makeReporter(seed, tier)],
    silent: "passed-only",
    // Only for what hangs: a busy machine may take ten times as long as an idle one.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    // Node runs the sources itself, as it does for users: modules load sooner, and calls between them are not slowed down by Vite's wrappers.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Most files wait for a part of their time.
    maxWorkers: Math.ceil(1.5 * cores),
    projects: projects.map((test) => ({ extends: true, test })),
    coverage: {
      provider: "v8",
      include: ["packages/*/src/**/*.ts"],
      exclude: ["**/bin.ts", "**/index.ts"],
      reporter: ["text", "lcov"],
      reportsDirectory: "coverage",
      thresholds: { lines: 80 }
    }
  }
})
