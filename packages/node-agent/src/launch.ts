/** Prepares the process, then loads the program. Loading takes a while, so this file imports almost nothing. */
import { existsSync, lstatSync, mkdirSync } from "node:fs"
import { enableCompileCache, getCompileCacheDir } from "node:module"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { skipWasmOptimizer } from "./cli/process/keepMemorySmall.ts"
import { surviveHangUps } from "./cli/process/surviveHangUps.ts"

export const launch = (): void => {
  const words = process.argv.slice(2).filter((word) => /^[a-z]+$/.test(word))
  if (words[0] === "agent" || words[0] === "lead") surviveHangUps()
  // Like SIGHUP, it is meant for a command that has not started yet.
  if (words[0] === "lead") process.on("SIGUSR2", () => {})
  // A daemon would keep 3 MB of the cache in memory.
  if (!["agent", "dev", "lead"].some((daemon) => words.includes(daemon))) {
    // First, because cached code is valid only under the same V8 flags. A wrong guess costs only some time or memory.
    if (process.argv.some((word) => /^(check$|init$|--engine)/.test(word))) skipWasmOptimizer()
    cacheCompiledCode()
  }
  void import("./main.ts").then(({ main }) => main())
}

/**
 * Turns on Node's compile cache, unless `NODE_COMPILE_CACHE` has already done so.
 *
 * Node runs cached code without checking who wrote it, and any user can create its default directory in `/tmp`. So we
 * use a directory that only this user can access, or no cache at all.
 */
const cacheCompiledCode = (): void => {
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
