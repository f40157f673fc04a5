import { existsSync, lstatSync, mkdirSync } from "node:fs"
import { enableCompileCache, getCompileCacheDir } from "node:module"
import { tmpdir } from "node:os"
import { join } from "node:path"

/**
 * Turns on Node's compile cache, unless `NODE_COMPILE_CACHE` has already done so.
 *
 * Node runs cached code without checking who wrote it, and any user can create its default directory in `/tmp`. So we
 * use a directory that only this user can access, or no cache at all.
 */
export const cacheCompiledCode = (): void => {
  if (getCompileCacheDir() !== undefined) return
  const user = process.geteuid?.()
  const directory = join(tmpdir(), `coterie-compile-cache-${user ?? "user"}`)
  try {
    // Not `recursive`: Node then retries forever where a directory exists but takes no entries, as in `/proc`.
    if (!existsSync(directory)) mkdirSync(directory, { mode: 0o700 })
    const { mode, uid } = lstatSync(directory)
    // Windows has no user ids, and a temporary directory for each user.
    if (user === undefined || (uid === user && (mode & 0o077) === 0)) enableCompileCache(directory)
  } catch {
    // The cache only saves time, so a full or read-only disk is not an error.
  }
}
