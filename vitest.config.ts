import { existsSync } from "node:fs"
import { availableParallelism } from "node:os"
import { join } from "node:path"

import { defaultServerConditions } from "vite"
import { configDefaults, defineConfig } from "vitest/config"
import { BaseSequencer, type TestSpecification } from "vitest/node"

import { makeReporter } from "./tools/repository/src/makeReporter.ts"
import { runSeed } from "./tools/repository/src/runSeed.ts"

/** Resolve workspace packages to `src/` (no build needed) through the `@coterie/source` export condition. */
const conditions = ["@coterie/source", ...defaultServerConditions]

const files = (kind: string) => `{packages,tools}/*/test/**/*${kind}.test.ts`
/** Simulations only compute. */
const simulations = files(".sim")
/** Suites that start real engines. */
const integration = files(".integration")
/** Suites that start processes of our own. */
const endToEnd = files(".e2e")
/** `.ci/nightly` runs these files, and `.ci/run` all others. */
const nightly = ["**/*.nightly.*"]

/** The name of CI's run, if this is one. */
const report = process.env["COTERIE_REPORT"]
const isNightly = report?.startsWith("nightly") === true

/** Slow files of any kind run only with COTERIE_LONG=1, which also gives simulations all their seeds. */
const isLong = process.env["COTERIE_LONG"] === "1"

/** `npm test` runs the unit tests and these files. None needs an engine, so it takes equally long whatever is installed. */
const mainJobs = {
  endToEnd: [
    "packages/election/test/jobs.e2e.test.ts",
    "packages/node-agent/test/e2e/cluster.e2e.test.ts",
    "packages/rebalancer/test/runShards.e2e.test.ts"
  ],
  integration: ["packages/membership/test/SwimMembership.integration.test.ts"]
}
const isQuick = process.env["COTERIE_QUICK"] === "1" && !isLong

const leftOut = [
  ...(isLong ? [] : [files(".long*")]),
  ...(isQuick ? [simulations] : []),
  ...(report === undefined || isNightly ? [] : nightly)
]

/** In CI, `packages:try` runs the same programs as these files. */
const doubles = report === undefined ? [] : ["**/pagePrograms.*", "**/kvExample.*"]

/** Without engines, their suites only say so, and are soon done. */
const hasEngines = existsSync(new URL("tools/engines/.cache/bin", import.meta.url))

/**
 * Suites with real processes that keep about one core busy; the others mostly wait for elections and timeouts. When
 * more of these run at once than there are cores, leases expire and tests fail. CI's list of the slowest files shows
 * each file's processor time.
 */
const busy =
  hasEngines && !isQuick
    ? [
        "packages/membership/test/SwimMembership*.e2e.test.ts",
        "packages/node-agent/test/{dev,ui}/**/*.e2e.test.ts",
        "packages/node-agent/test/e2e/{balance,commands,firstContact,killedCommits,kubernetes,sql,valkeyCluster}*.e2e.test.ts",
        "packages/rebalancer/test/{examples,shards/calls,shards/standbys}/*.e2e.test.ts",
        "tools/{bench,repository,trials,wan}/test/**/*.{e2e,integration}.test.ts"
      ]
    : []

/**
 * Small files that run for minutes. Without durations from an earlier run, Vitest goes by size, and they would end long
 * after the others.
 */
const isSlow = ({ moduleId }: TestSpecification) => /\/(chaosTrial|storeFaults)\./.test(moduleId)

class SlowFirst extends BaseSequencer {
  override async sort(specifications: Array<TestSpecification>) {
    // oxlint-disable-next-line unicorn/no-array-sort -- this is the sequencer's method, and not Array's
    return (await super.sort(specifications)).toSorted((a, b) => Number(isSlow(b)) - Number(isSlow(a)))
  }
}

/** Bundles the programs that end-to-end tests start. */
const globalSetup = "packages/node-agent/test/e2e/bundlePrograms.ts"

const cores = availableParallelism()

const seed = runSeed(process.env["COTERIE_SEED"], import.meta.dirname)

export default defineConfig({
  resolve: { conditions },
  ssr: { resolve: { conditions } },
  test: {
    // Workers and the programs that they start share compiled code.
    env: { COTERIE_SEED: String(seed), NODE_COMPILE_CACHE: join(import.meta.dirname, ".cache/compiled") },
    setupFiles: join(import.meta.dirname, "tools/repository/src/test-setup.ts"),
    reporters: [...configDefaults.reporters, makeReporter(seed, report)],
    silent: "passed-only",
    // Only for what hangs: a busy machine may take ten times as long as an idle one.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    // Node runs the sources itself, as it does for users: modules load sooner, and calls between them are not slowed down by Vite's wrappers.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Most files wait for a part of their time. Projects start in the order of their names, so the short unit tests fill the end.
    maxWorkers: Math.ceil(1.5 * cores),
    sequence: { sequencer: SlowFirst },
    projects: [
      {
        extends: true,
        test: {
          name: "e2e",
          include: isQuick ? mainJobs.endToEnd : [endToEnd],
          exclude: [...busy, ...leftOut],
          globalSetup
        }
      },
      {
        extends: true,
        test: {
          name: "integration",
          include: isQuick ? mainJobs.integration : [integration],
          exclude: [...busy, ...leftOut],
          isolate: hasEngines
        }
      },
      {
        extends: true,
        // In CI they run at a low priority.
        test: {
          name: "sim",
          include: [simulations],
          exclude: leftOut,
          isolate: false,
          testTimeout: 1_800_000
        }
      },
      {
        extends: true,
        test: {
          name: "unit",
          include: [files("")],
          exclude: [integration, endToEnd, simulations, ...leftOut],
          // CI runs them while it installs the engines, so one that asks for an engine would fail only on a slow day.
          env: { COTERIE_REQUIRE_ENGINES: "never" },
          // Concurrent cases mostly wait for deadlines, which are long enough for a busy machine.
          maxConcurrency: 20,
          // Files share the modules of their worker: loading them anew took longer than most tests.
          isolate: false
        }
      },
      {
        extends: true,
        test: {
          name: "busy",
          include: busy,
          exclude: [...leftOut, ...doubles],
          globalSetup,
          // A trial of the platform needs two cores.
          maxWorkers: isNightly ? Math.ceil(cores / 2) : cores,
          sequence: { groupOrder: 1 }
        }
      }
    ],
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
