import { Effect } from "effect"
import { Command } from "effect/cli"

import { keepDebuggerClosed } from "../../cli/process/keepDebuggerClosed.ts"
import { keepMemorySmall } from "../../cli/process/keepMemorySmall.ts"
import { leadFlags } from "./flags.ts"

const load = () => {
  // Replaces the arguments in the list of processes; they may hold a password.
  process.title = "coterie lead"
  keepDebuggerClosed()
  keepMemorySmall()
  return import("./runLead.ts")
}

/** `coterie lead` */
export const leadCommand = Command.make("lead", leadFlags, (given) =>
  Effect.flatMap(Effect.promise(load), ({ runLead }) => runLead(given))
).pipe(Command.withDescription("Run a command only while this process leads; needs a store, and no agent"))
