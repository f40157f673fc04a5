/** Files that are read again when they change, so that a new certificate or token needs no restart. */
import { Duration, Effect, type FileSystem, Result, Schedule, type Scope } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { readBounded } from "../../config/files/readBounded.ts"

const pollInterval = Duration.millis(500)
const fileBytesMax = 1024 * 1024

/** Files that belong together, and what is done with their texts. */
export interface FollowedFiles {
  /** The configuration key that an error names. */
  readonly key: string
  readonly paths: ReadonlyArray<string>
  /** Uses the texts from now on. Fails with what is wrong with them, in a clause, and then uses those before. */
  readonly use: (texts: ReadonlyArray<string>) => Effect.Effect<void, string>
}

/**
 * Uses the files, and again after each change until the scope closes. Fails with `AgentFailed` when they cannot be used now; later that is logged,
 * and the previous contents stay in use.
 */
export const followFiles = Effect.fnUntraced(function* ({
  key,
  paths,
  use
}: FollowedFiles): Effect.fn.Return<void, AgentFailed, FileSystem.FileSystem | Scope.Scope> {
  const first = yield* Effect.mapError(
    Effect.tap(readAll(paths), use),
    (detail) => new AgentFailed({ key, detail })
  )
  let used = JSON.stringify(Result.succeed(first))
  let seen = used
  const poll = Effect.gen(function* () {
    const outcome = yield* Effect.result(readAll(paths))
    const before = seen
    seen = JSON.stringify(outcome)
    // Waits to see the same change twice, so that half-written files are not used.
    if (seen === used || seen !== before) return
    used = seen
    yield* use(yield* Effect.fromResult(outcome))
    yield* Effect.logInfo("reloaded", { event: "files.changed", key })
  })
  yield* poll.pipe(
    Effect.catch((detail) =>
      Effect.logError(`${detail}; the previous contents stay in use`, { event: "files.unusable", key })
    ),
    Effect.schedule(Schedule.spaced(pollInterval)),
    Effect.forkScoped
  )
})

const readAll = (paths: ReadonlyArray<string>) =>
  Effect.forEach(paths, (path) =>
    Effect.mapError(readBounded(path, fileBytesMax), (detail) => `${path} ${detail}`)
  )
