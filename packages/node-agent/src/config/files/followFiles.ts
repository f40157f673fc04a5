/** Files that are read again when they change, so that a new certificate or token needs no restart. */
import { Duration, Effect, Equal, type FileSystem, Result, Schedule, type Scope } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { type FileSet, FilesInUse } from "./FilesInUse.ts"
import { readBounded } from "./readBounded.ts"

const pollInterval = Duration.millis(500)
const fileBytesMax = 1024 * 1024

/** Uses the texts from now on. Fails with what is wrong with them, in a clause, and then uses those before. */
type Use = (texts: FileSet) => Effect.Effect<void, string>

/**
 * Uses the files, and again after each change. Fails with `AgentFailed` for this configuration key when they cannot be
 * used now.
 */
export const followFiles = Effect.fnUntraced(function* (key: string, paths: FileSet, use: Use) {
  let texts: FileSet | undefined
  const useAndKeep: Use = (next) => Effect.map(use(next), () => void (texts = next))
  yield* Effect.mapError(Effect.flatMap(readFiles(paths), useAndKeep), (detail) => new AgentFailed({ key, detail }))
  yield* watchFiles(key, () => ({ paths, texts }), useAndKeep)
})

/**
 * Calls `use` whenever the files differ from the texts in use, until the scope closes. A failure shows in the log and
 * the status.
 */
export const watchFiles = Effect.fnUntraced(function* (
  key: string,
  inUse: () => { readonly paths: FileSet; readonly texts: FileSet | undefined },
  use: Use
): Effect.fn.Return<void, never, FileSystem.FileSystem | Scope.Scope> {
  let seen: Result.Result<FileSet, string> | undefined
  let error: string | undefined
  const registry = yield* FilesInUse
  registry?.set(key, () => ({ ...inUse(), error }))
  const poll = Effect.gen(function* () {
    const before = seen
    const { paths, texts } = inUse()
    seen = yield* Effect.result(readFiles(paths))
    // Waits to see the same change twice, so that half-written files are not used.
    if (!Equal.equals(seen, before) || paths !== inUse().paths) return
    if (!Equal.equals(seen, Result.succeed(texts))) {
      yield* use(yield* Effect.fromResult(seen))
      yield* Effect.logInfo("reloaded", { event: "files.changed", key })
    }
    error = undefined
  })
  const report = Effect.fnUntraced(function* (detail: string) {
    if (detail !== error)
      yield* Effect.logError(`${detail}; the previous contents stay in use`, { event: "files.unusable", key })
    error = detail
  })
  yield* poll.pipe(Effect.catch(report), Effect.schedule(Schedule.spaced(pollInterval)), Effect.forkScoped)
})

/** Fails with a clause that names the file. */
export const readFiles = Effect.fnUntraced(function* (
  paths: FileSet
): Effect.fn.Return<FileSet, string, FileSystem.FileSystem> {
  const texts: Record<string, string> = {}
  for (const role of ["ca", "cert", "key", "tokens"] as const) {
    const path = paths[role]
    if (path !== undefined)
      texts[role] = yield* Effect.mapError(readBounded(path, fileBytesMax), (detail) => `${path} ${detail}`)
  }
  return texts
})
