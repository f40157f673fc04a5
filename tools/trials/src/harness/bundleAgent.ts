/** The `coterie` program as it ships. It starts several times as fast as its sources, and a run starts it four times. */
import { execFileSync } from "node:child_process"
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"

import { Effect, type Scope } from "effect"

import { tempDirectory } from "./directories.ts"

const nodeAgent = fileURLToPath(new URL("../../../../packages/node-agent", import.meta.url))

/** The program as its sources. */
export const agentSources: string = join(nodeAgent, "src/bin.ts")

/**
 * Bundles the sources into a folder that goes with the scope, and returns the program's path. Tests share the bundle of
 * their run.
 */
export const bundleAgent: Effect.Effect<string, never, Scope.Scope> = Effect.gen(function* () {
  const shared = process.env["COTERIE_PROGRAMS"]
  if (shared !== undefined) return join(shared, "coterie.js")
  // Inside the package, where the program finds its version.
  mkdirSync(join(nodeAgent, ".cache"), { recursive: true })
  const folder = yield* tempDirectory("bundle", join(nodeAgent, ".cache"))
  execFileSync("npm", ["run", "bundle", "--", "--dir", folder], { cwd: nodeAgent, stdio: "pipe" })
  return join(folder, "bin.js")
})
