/**
 * A program as a bundle. It starts several times as fast as its sources, and a long run keeps the code that it began
 * with.
 */
import { basename, join } from "node:path"
import { fileURLToPath } from "node:url"

import { Effect, type Scope } from "effect"
import { build, type Plugin } from "rolldown"

import { tempDirectory } from "./directories.ts"

/**
 * Bundles a module, with Coterie's packages from this checkout or from another. Gives the program's path; it is removed
 * when the scope closes.
 */
export const bundleProgram = Effect.fnUntraced(function* (
  module: URL,
  checkout?: string
): Effect.fn.Return<string, never, Scope.Scope> {
  const dir = yield* tempDirectory("bench-program")
  yield* Effect.promise(() =>
    build({
      input: fileURLToPath(module),
      platform: "node",
      plugins: checkout === undefined ? [] : [packagesOf(checkout)],
      resolve: { conditionNames: ["@coterie/source", "node", "default"] },
      output: { dir, entryFileNames: "[name].mjs", chunkFileNames: "[name]-[hash].mjs" }
    })
  )
  return join(dir, `${basename(module.pathname, ".ts")}.mjs`)
})

const packagesOf = (checkout: string): Plugin => ({
  name: "packages of another checkout",
  resolveId(source) {
    return source.startsWith("@coterie/") ? this.resolve(source, join(checkout, "package.json")) : null
  }
})
