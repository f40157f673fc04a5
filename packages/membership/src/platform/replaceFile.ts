/** Replaces small files atomically: after a crash, the file has either the old text or the new. */
import { closeSync, fsyncSync, openSync, renameSync, writeSync } from "node:fs"
import { mkdir, open, rename } from "node:fs/promises"
import { dirname, resolve } from "node:path"
import process from "node:process"

/** Windows refuses to sync a directory. NTFS journals a rename, but a power cut may still undo the latest one. */
const canSyncDirectories = (): boolean => process.platform !== "win32"

/** The text is written beside the file. */
const draftOf = (path: string): string => `${path}.new`

/**
 * Writes a file, readable by this user only unless `mode` says otherwise; its directory is made when missing. Returns
 * once a power cut cannot undo it.
 */
export const replaceFile = async (path: string, text: string, mode = 0o600): Promise<void> => {
  const directory = dirname(path)
  await makeFolder(directory)
  const file = await open(draftOf(path), "w", mode)
  try {
    await file.writeFile(text)
    await file.sync()
  } finally {
    await file.close()
  }
  await rename(draftOf(path), path)
  await syncDirectory(directory)
}

/** Makes what happened in a directory survive a power cut. */
export const syncDirectory = async (directory: string): Promise<void> => {
  if (!canSyncDirectories()) return
  const file = await open(directory, "r")
  try {
    await file.sync()
  } catch (cause) {
    if (!isUnsupported(cause)) throw cause
  } finally {
    await file.close()
  }
}

/** Some shared file systems, such as those of VirtualBox and CIFS, cannot sync a directory either. */
const isUnsupported = (cause: unknown): boolean =>
  cause instanceof Error && "code" in cause && (cause.code === "EINVAL" || cause.code === "ENOTSUP")

/**
 * Makes a directory and its parents, and syncs the new ones: one that vanished in a power cut would take its files
 * along.
 */
export const makeFolder = async (directory: string, mode?: number): Promise<void> => {
  // Runtimes differ in what `mkdir` returns for a relative path. On Windows, its result has a prefix that ours lacks.
  const absolute = resolve(directory)
  const topmost = await mkdir(absolute, { recursive: true, mode })
  if (topmost === undefined || !canSyncDirectories()) return
  for (let made = absolute; made !== dirname(topmost); made = dirname(made)) await syncDirectory(dirname(made))
}

/** A synchronous `replaceFile` in an existing directory, for the few ms in which nothing else may run. */
export const replaceFileSync = (path: string, text: string): void => {
  syncAfter(draftOf(path), "w", (file) => writeSync(file, text))
  renameSync(draftOf(path), path)
  try {
    if (canSyncDirectories()) syncAfter(dirname(path), "r", () => {})
  } catch (cause) {
    if (!isUnsupported(cause)) throw cause
  }
}

const syncAfter = (path: string, flags: "r" | "w", use: (file: number) => void): void => {
  const file = openSync(path, flags, 0o600)
  try {
    use(file)
    fsyncSync(file)
  } finally {
    closeSync(file)
  }
}
