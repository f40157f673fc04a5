/**
 * How the program starts one of its own scripts in a new process: with Node, or with the single executable that
 * contains the script.
 */
import { existsSync } from "node:fs"

/** On Linux, the file that this process runs, even after an upgrade has replaced it. */
export const runningFile = "/proc/self/exe"

/** Where the single executable shows the files that it contains. No real file has such a path. */
export const embeddedFolder = `${runningFile}/`

/** What to spawn. */
export interface Invocation {
  readonly executable: string
  readonly args: ReadonlyArray<string>
}

/** The command that runs `node ...flags script ...args`. In the single executable, `executable/start.ts` reads it. */
export const nodeCommand = (
  script: string,
  args: ReadonlyArray<string> = [],
  flags: ReadonlyArray<string> = []
): Invocation =>
  script.startsWith(embeddedFolder)
    ? {
        // A chroot may have no `/proc`.
        executable: existsSync(runningFile) ? runningFile : process.execPath,
        args: [script, ...flags, "--", ...args]
      }
    : { executable: process.execPath, args: [...flags, script, ...args] }
