/** Writes the files that a command reports, where `replaceFile` would change their owner or replace a link. */
import { type FileHandle, realpath } from "node:fs/promises"
import { dirname } from "node:path"

import { syncDirectory } from "@coterie/membership/internal/replaceFile"

import { codeOf } from "./attempt.ts"

/** Writes to a file that was opened at this path, and closes it. Returns once a power cut cannot undo the write. */
export const writeSynced = async (file: FileHandle, path: string, text: string): Promise<void> => {
  try {
    await file.writeFile(text)
    // A pipe or a terminal cannot be synced.
    if (!(await file.stat()).isFile()) return
    await file.sync()
  } finally {
    await file.close()
  }
  await syncDirectory(dirname(await realpath(path))).catch((cause: unknown) => {
    // A user may be allowed to write a file, but not to open its directory.
    if (codeOf(cause) !== "EACCES") throw cause
  })
}
