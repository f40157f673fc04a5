/** The hosts' program as a bundle. It starts several times as fast as its sources, and a long run keeps the code that it began with. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { extname, join } from "node:path"

import { Effect, type Scope } from "effect"
import { build } from "rolldown"

/** Gives the program's path; its folder is removed when the scope closes. */
export const bundleHost: Effect.Effect<string, never, Scope.Scope> = Effect.gen(function* () {
  const dir = yield* Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(tmpdir(), "coterie-trial-host-"))),
    (folder) => Effect.sync(() => rmSync(folder, { recursive: true, force: true }))
  )
  yield* Effect.promise(() =>
    build({
      input: join(import.meta.dirname, `host${extname(import.meta.filename)}`),
      platform: "node",
      resolve: { conditionNames: ["@coterie/source", "node", "default"] },
      output: { dir, entryFileNames: "[name].mjs", chunkFileNames: "[name]-[hash].mjs" }
    })
  )
  return join(dir, "host.mjs")
})
