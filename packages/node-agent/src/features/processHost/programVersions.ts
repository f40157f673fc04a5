/** Asks a program for its version. */
import { execFile } from "node:child_process"

import { Cache, Effect, Exit } from "effect"

import { environment } from "../../cli/process/environment.ts"
import type { EngineProcesses } from "../../engines/EngineHosting.ts"

/** Undefined if it cannot be read. */
export const readVersion = ({ versions }: EngineProcesses, program: string) =>
  Effect.callback<string | undefined>((resume, signal) => {
    if (versions === undefined) return resume(Effect.undefined)
    const options = {
      env: { PATH: environment["PATH"] },
      timeout: 5000,
      killSignal: "SIGKILL",
      signal
    } as const
    execFile(program, [versions.flag], options, (_, stdout, stderr) =>
      resume(Effect.succeed(versions.pattern.exec(`${stdout}\n${stderr}`)?.[1]))
    )
    // Some errors, such as that of a file that is still being written, are thrown at once.
  }).pipe(Effect.catchDefect(() => Effect.undefined))

interface ProgramFile {
  readonly path: string
  readonly sizeBytes: number
  readonly changedAt: number
}

/**
 * A changed file is read at once. An entry also expires, because a script stays the same when the server behind it
 * changes.
 */
export const cachedVersions = (engine: EngineProcesses) =>
  Cache.makeWith(({ path }: ProgramFile) => readVersion(engine, path), {
    capacity: 256,
    timeToLive: (exit) => (Exit.isSuccess(exit) ? "1 minute" : 0)
  }).pipe(Effect.map((cache) => (file: ProgramFile) => Cache.get(cache, file)))
