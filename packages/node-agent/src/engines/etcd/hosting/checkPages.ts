/**
 * Checks the pages of a backup. etcd computes a snapshot's checksum while it sends the file, so that says nothing about
 * damage on its disk.
 */
import { execFile } from "node:child_process"

import { Effect } from "effect"

import type { BackupTools } from "../../EngineHosting.ts"
import { hasBrokenPages } from "./core/hasBrokenPages.ts"

/** Says how the file is damaged, if it is. Fails if the check cannot tell. */
export const checkPages = Effect.fnUntraced(function* (file: string, tools: BackupTools) {
  const tool = yield* tools.restoreProgram(tools.engineVersion?.startsWith("3.4.") === true ? "etcdctl" : "etcdutl")
  const [program = tool, ...before] = (yield* tools.confined?.(tool, file) ?? Effect.undefined) ?? []
  return yield* Effect.callback<string | undefined, string>((resume, signal) => {
    execFile(
      program,
      [...before, "snapshot", "status", file],
      { signal, env: {}, timeout: 1_800_000, maxBuffer: 2 ** 26 },
      (error, _, output) => {
        if (error === null) resume(Effect.undefined)
        else if (hasBrokenPages(output)) resume(Effect.succeed("its database has a corrupt page"))
        else resume(Effect.fail(`cannot check its pages: ${tool} has ended with ${error.signal ?? error.code}`))
      }
    )
  })
})
