/** The files that a replica's flags name, and that its engine reads when it starts. */
import { createHash } from "node:crypto"
import { readFile } from "node:fs/promises"
import { resolve } from "node:path"

import { Effect } from "effect"

import type { EngineProcesses } from "../../engines/EngineHosting.ts"
import { type ReplicaFailure, tryTo } from "../../hosting/replicaFailure.ts"

/** `directory` is the replica's, in which its process runs. */
export const startFiles = (engine: EngineProcesses, directory: string, flags: ReadonlyArray<string>) => {
  const { listeners = [], settings = [], users } = engine.filesIn?.(flags) ?? {}
  const read = (path: string | undefined): Effect.Effect<string, ReplicaFailure> =>
    path === undefined ? Effect.succeed("") : tryTo(`read ${path}`, () => readFile(resolve(directory, path), "utf8"))
  const readOnce = new Set([...listeners.map(({ ca }) => ca), users, ...settings].filter((path) => path !== undefined))
  return {
    listeners,
    users,
    read,
    /**
     * Fails with the path of a missing file. The engine's own error would not show it, because the values of flags are
     * hidden.
     */
    requireAll: Effect.forEach(new Set([...listeners.flatMap(({ ca, cert, key }) => [ca, cert, key]), users]), read, {
      discard: true
    }),
    /** Changes with the files that the engine never reads again. It covers passwords, so it must not be shown. */
    hash: Effect.map(
      Effect.forEach(readOnce, (path) => Effect.orElseSucceed(read(path), () => "")),
      (texts) => createHash("sha256").update(JSON.stringify(texts)).digest("hex")
    )
  }
}
