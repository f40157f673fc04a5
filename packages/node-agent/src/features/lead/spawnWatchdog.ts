/** The one place that knows where the watchdog's program is, and how it is started. */
import { type ChildProcess, spawn } from "node:child_process"
import { existsSync } from "node:fs"
import { extname, join } from "node:path"

import { environment } from "../../cli/process/environment.ts"
import { nodeCommand } from "../../cli/process/nodeCommand.ts"

/** Beside this file in the sources, in the library and in the bundle. */
const watchdogFile = () => join(import.meta.dirname, `watchdog${extname(import.meta.filename)}`)

/** A sentence if the watchdog cannot be started, as in a custom agent that was bundled without it. */
export const watchdogProblem = (): string | undefined =>
  existsSync(watchdogFile())
    ? undefined
    : `${watchdogFile()} is missing; a bundle needs dist/program/watchdog.js of @coterie/node-agent there`

/**
 * Starts the watchdog with a channel for messages. It gets a session of its own, so that a signal to this process's
 * group spares it.
 */
export const spawnWatchdog = (): ChildProcess => {
  const { args, executable } = nodeCommand(watchdogFile())
  return spawn(executable, args, {
    detached: true,
    stdio: ["inherit", "inherit", "inherit", "ipc"],
    env: { ...environment, COTERIE_STORE: undefined, NODE_OPTIONS: undefined }
  })
}
