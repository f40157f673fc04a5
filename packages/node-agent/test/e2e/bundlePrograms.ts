/**
 * Before the end-to-end tests: bundles `coterie` as it ships, the examples, and the programs that tests of other
 * packages start. A bundle starts five to ten times as fast as its sources. Tests find `NAME.js` in the folder
 * `COTERIE_PROGRAMS`.
 */
import { globSync } from "node:fs"
import { mkdir, mkdtemp, rm } from "node:fs/promises"
import { basename, join } from "node:path"
import { fileURLToPath } from "node:url"

import { build } from "rolldown"
import type { TestProject } from "vitest/node"

import shipped, { output } from "../../rolldown.config.ts"

const root = fileURLToPath(new URL("../..", import.meta.url))

const programs = {
  coterie: "src/bin.ts",
  "program/plannerWorker": "@coterie/rebalancer/internal/plannerWorker",
  ...Object.fromEntries(
    globSync(["../*/test/support/*.program.ts", "../../examples/*.ts"], { cwd: root }).map((file) => [
      basename(file, ".ts").replace(".program", ""),
      file
    ])
  )
}

/** Builds into a folder of this run's own, inside the package, where its dependencies are found. */
export const setup = async ({ config }: TestProject): Promise<() => Promise<void>> => {
  await mkdir(join(root, ".cache"), { recursive: true })
  const folder = await mkdtemp(join(root, ".cache/programs-"))
  await build({
    ...shipped,
    cwd: root,
    input: programs,
    output: { ...output, dir: folder },
    logLevel: "warn"
  })
  // Compiled code goes with the programs.
  config.env = { ...config.env, COTERIE_PROGRAMS: folder, NODE_COMPILE_CACHE: join(folder, "compiled") }
  return () => rm(folder, { recursive: true, force: true, maxRetries: 10 })
}
