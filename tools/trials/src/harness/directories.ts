import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { Effect, Exit, type Scope } from "effect"

const create = (name: string, parent: string) => Effect.sync(() => mkdtempSync(join(parent, `coterie-${name}-`)))
const remove = (path: string) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))

/** It is removed when the scope closes. */
export const tempDirectory = (name: string, parent = tmpdir()): Effect.Effect<string, never, Scope.Scope> =>
  Effect.acquireRelease(create(name, parent), remove)

/** A directory for configurations, state and logs. It stays if the scope fails. */
export const logDirectory = (name: string): Effect.Effect<string, never, Scope.Scope> =>
  Effect.acquireRelease(create(name, tmpdir()), (path, exit) =>
    Exit.isSuccess(exit) ? remove(path) : Effect.sync(() => console.error(`logs are in ${path}`))
  )
