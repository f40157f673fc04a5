import { dirname, join } from "node:path"

import { bundleAgent } from "@coterie/tools-trials/harness/bundleAgent"
import { Effect } from "effect"

import { timeProgram } from "./timing.ts"

/** Bundles `coterie` as it ships, and returns a function that times one command. The first run fills the code cache. */
export const coterieCommand = Effect.map(bundleAgent, (program) => {
  const env = { NODE_COMPILE_CACHE: join(dirname(program), "cache") }
  return (...words: ReadonlyArray<string>) => timeProgram(process.execPath, [program, ...words], env)
})
