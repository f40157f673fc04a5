import { existsSync } from "node:fs"
import { availableParallelism } from "node:os"
import { join } from "node:path"

import { defaultServerConditions } from "vite"
import { configDefaults, defineConfig } from "vitest/config"

import { makeReporter } from "./tools/repository/src/makeReporter.ts"
import { runSeed } from "./tools/repository/src/runSeed.ts"

/** Resolve workspace packages to `src/` (no build needed) through the `@coterie/source` export condition. */
const conditions = ["@coterie/source", ...defaultServerConditions]

const files = (kind: string) => `{packages,tools}/*/test/**/*${kind}.test.ts`
/** Suites that start real engines. */
const integration = files(".integration")
/** Suites that start processes of our own. */
const endToEnd = files(".e2e")
/** Slow files of any kind run only with COTERIE_LONG=1, which also gives simulations all their seeds. */
const leftOut = process.env["COTERIE_LONG"] === "1" ? [] : [files(".long*")]

/** Trials and the tools' own suites have tight deadlines, or share network namespaces. */
const alone = "tools/*/test/**/*.integration.test.ts"

/** Without engines, their suites only say so, and are soon done. */
const hasEngines = existsSync(new URL("tools/engines/.cache/bin", import.meta.url))

const seed = runSeed(process.env["COTERIE_SEED"], import.meta.dirname)

export default defineConfig({
  resolve: { conditions },
  ssr: { resolve: { conditions } },
  test: {
    // Workers and the programs that they start share compiled code.
    env: { COTERIE_SEED: String(seed), NODE_COMPILE_CACHE: join(import.meta.dirname, ".cache/compiled") },
    setupFiles: join(import.meta.dirname, "tools/repository/src/test-setup.ts"),
    reporters: [...configDefaults.reporters, makeReporter(seed, process.env["COTERIE_REPORT"])],
    silent: "passed-only",
    // Only for what hangs: a busy machine may take ten times as long as an idle one.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    // Node runs the sources itself, as it does for users: modules load sooner, and calls between them are not slowed down by Vite's wrappers.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    projects: [
      {
        extends: true,
        test: {
          name: "unit",
          include: [files("")],
          exclude: [integration, endToEnd, ...leftOut],
          maxWorkers: availableParallelism(),
          // Concurrent cases mostly wait for deadlines, which are long enough for a busy machine.
          maxConcurrency: 20,
          // Files share the modules of their worker: loading them anew took longer than most tests.
          isolate: false
        }
      },
      {
        extends: true,
        test: {
          name: "e2e",
          include: [endToEnd],
          exclude: leftOut,
          globalSetup: "packages/node-agent/test/e2e/bundlePrograms.ts",
          maxWorkers: availableParallelism(),
          sequence: { groupOrder: 1 }
        }
      },
      {
        extends: true,
        test: {
          name: "integration",
          include: [integration],
          exclude: [alone, ...leftOut],
          maxWorkers: availableParallelism(),
          isolate: hasEngines,
          sequence: { groupOrder: 2 }
        }
      },
      {
        extends: true,
        test: {
          name: "alone",
          include: [alone],
          exclude: leftOut,
          maxWorkers: hasEngines ? 1 : availableParallelism(),
          isolate: hasEngines,
          sequence: { groupOrder: 3 }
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
