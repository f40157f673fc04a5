/** For steps that take long or ask a question. */
import { spawnSync } from "node:child_process"

import { root } from "../Sources.ts"
import { Refusal } from "./Refusal.ts"

/**
 * Runs a program in the repository's root, on this terminal and without a time limit. If it fails, the refusal ends
 * with `remedy`.
 */
export const runVisibly = (command: string, args: ReadonlyArray<string>, remedy = ""): void => {
  const { error, signal, status } = spawnSync(command, args, { cwd: root, stdio: "inherit" })
  if (status !== 0)
    throw new Refusal(`${command} ${args.join(" ")}: ${error?.message ?? signal ?? `exit code ${status}`}. ${remedy}`)
}
