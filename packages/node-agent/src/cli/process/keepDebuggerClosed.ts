/** Without a listener, SIGUSR1 opens Node's debugger, through which any local user can run code in this process. */
import { setImmediate } from "node:timers"

import { environment } from "./environment.ts"

/** Listens for SIGUSR1, and closes a debugger that the signal opened while Node was starting. One that `--inspect` opened stays. */
export const keepDebuggerClosed = (): void => {
  process.on("SIGUSR1", () => {})
  const isWanted = /--inspect(?![-_]port)/.test([...process.execArgv, environment["NODE_OPTIONS"]].join(" "))
  if (isWanted || !process.features.inspector) return
  // After a whole turn of the event loop, in which Node acts on that signal a second time.
  setImmediate(() => setImmediate(() => process.getBuiltinModule("node:inspector").close()))
}
