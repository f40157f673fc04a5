/** A program as a bundle. It starts several times as fast as its sources, and a long run keeps the code that it began with. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"
import { fileURLToPath } from "node:url"

import { Effect, type Scope } from "effect"
import { build } from "rolldown"

/** Bundles a module. Gives the program's path; it is removed when the scope closes. */
export const bundleProgram = Effect.fnUntraced(function* (
  module: URL
): Effect.fn.Return<string, never, Scope.Scope> {
  const dir = yield* Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(tmpdir(), "coterie-bench-program-"))),
    (folder) => Effect.sync(() => rmSync(folder, { recursive: true, force: true }))
  )
  yield* Effect.promise(() =>
    build({
      input: fileURLToPath(module),
      platform: "node",
      resolve: { conditionNames: ["@coterie/source", "node", "default"] },
      output: { dir, entryFileNames: "[name].mjs", chunkFileNames: "[name]-[hash].mjs" }
    })
  )
  return join(dir, `${basename(module.pathname, ".ts")}.mjs`)
})
