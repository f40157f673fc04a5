/** Without a listener, SIGUSR1 opens Node's debugger, through which any local user can run code in this process. */
import { setImmediate } from "node:timers"

import { environment } from "./environment.ts"
import { embeddedFolder } from "./nodeCommand.ts"

/**
 * Listens for SIGUSR1, and closes a debugger that the signal opened while Node was starting. One that `--inspect`
 * opened stays.
 */
export const keepDebuggerClosed = (): void => {
  process.on("SIGUSR1", () => {})
  // The single executable ignores NODE_OPTIONS.
  const options = process.argv[1]?.startsWith(embeddedFolder) === true ? "" : environment["NODE_OPTIONS"]
  const isWanted = /--inspect(?![-_]port)/.test([...process.execArgv, options].join(" "))
  if (isWanted || !process.features.inspector) return
  // After a whole turn of the event loop, in which Node acts on that signal a second time.
  setImmediate(() => setImmediate(() => process.getBuiltinModule("node:inspector").close()))
}
