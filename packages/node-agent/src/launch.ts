/** Prepares the process, then loads the program. Loading takes a while, so this file imports almost nothing. */
import { cacheCompiledCode } from "./cli/process/cacheCompiledCode.ts"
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
