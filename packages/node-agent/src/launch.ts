/**
 * Chooses how the program is loaded. Both ways run `main.ts`.
 *
 * A short command starts fastest from one script with cached code. A daemon needs least memory as modules that load on demand, and
 * without a cache, of which Node would keep 3 MB.
 */
import { existsSync } from "node:fs"
import { enableCompileCache, getCompileCacheDir } from "node:module"
import { join } from "node:path"

import { runCachedScript } from "./cli/process/cachedScript.ts"
import { skipWasmOptimizer } from "./cli/process/keepMemorySmall.ts"
import { surviveHangUps } from "./cli/process/surviveHangUps.ts"

/** Runs the command line. */
export const launch = (): void => {
  const words = process.argv.slice(2).filter((word) => /^[a-z]+$/.test(word))
  const mayBeDaemon = ["agent", "dev", "lead"].some((daemon) => words.includes(daemon))
  if (words[0] === "agent" || words[0] === "lead") surviveHangUps()
  // Like SIGHUP, it is meant for a command that has not started yet.
  if (words[0] === "lead") process.on("SIGUSR2", () => {})
  // The SQL console is in no script. Its modules would come from Node's own cache, which does not ask who has written it.
  const folder = mayBeDaemon || words.includes("sql") ? undefined : cacheFolder()
  // The engines' drivers have a script of their own, so that other commands need not read them.
  const asksEngine =
    (words[0] !== "config" && ["check", "explain", "init"].some((word) => words.includes(word))) ||
    process.argv.some((word) => word.startsWith("--engine"))
  if (asksEngine && folder !== undefined) skipWasmOptimizer()
  const name = asksEngine ? "check" : "commands"
  // The build writes it beside this file. The sources have none.
  const script = join(import.meta.dirname, `${name}.cjs`)
  if (folder === undefined || !existsSync(script)) void import("./main.ts").then(({ main }) => main())
  else runCachedScript({ file: script, cacheFile: join(folder, `coterie-${name}`), use: words[0] ?? "" })
}

/** Node's folder for this user and this version; undefined if it cannot be made, or `NODE_DISABLE_COMPILE_CACHE` is set. `NODE_COMPILE_CACHE` moves it. */
const cacheFolder = (): string | undefined => {
  enableCompileCache()
  return getCompileCacheDir()
}
