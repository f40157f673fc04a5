/** Creates several files together, or none of them. */
import { lstat, open, rm } from "node:fs/promises"
import { dirname } from "node:path"

import { fewOf } from "@coterie/election/rules"
import { makeFolder } from "@coterie/membership/internal/replaceFile"
import { Effect } from "effect"

import { CliFailure, exitCode, refusedError } from "../../cli/exit.ts"
import { messageOf } from "../../system/attempt.ts"
import { writeSynced } from "../../system/writeSynced.ts"

/** A file that must not exist yet. */
export interface NewFile {
  readonly path: string
  readonly text: string
  /** Only its owner may read it. */
  readonly isSecret?: boolean
}

/** Fails if any of them exists, even as a dangling link. After any other failure it removes what it has created. */
export const writeAll = Effect.fnUntraced(function* (
  files: ReadonlyArray<NewFile>,
  advice: string = "choose another --folder"
) {
  const existing = yield* Effect.filter(files, ({ path }) => Effect.isSuccess(Effect.tryPromise(() => lstat(path))))
  if (existing.length > 0)
    return yield* refusedError(
      `${fewOf(existing.map(({ path }) => path))} already ${existing.length === 1 ? "exists" : "exist"}, so no file was written; ${advice}`
    )
  yield* Effect.tryPromise({
    try: () => createAll(files),
    catch: (cause) =>
      new CliFailure({
        code: exitCode.internal,
        detail: `no file was written: ${messageOf(cause)}`
      })
  })
}, Effect.uninterruptible)

const createAll = async (files: ReadonlyArray<NewFile>): Promise<void> => {
  const created: Array<string> = []
  try {
    for (const { isSecret = false, path, text } of files) {
      await makeFolder(dirname(path))
      const file = await open(path, "wx", isSecret ? 0o600 : 0o644)
      created.push(path)
      await writeSynced(file, path, text)
    }
  } catch (cause) {
    await Promise.allSettled(created.map((path) => rm(path)))
    throw cause
  }
}
