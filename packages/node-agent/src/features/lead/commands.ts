import { Effect } from "effect"
import { Command } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { keepDebuggerClosed } from "../../cli/process/keepDebuggerClosed.ts"
import { saveMemoryIfWanted } from "../../cli/process/SavesMemory.ts"
import { leadFlags } from "./flags.ts"

const load = () => {
  // Replaces the arguments in the list of processes; they may hold a password.
  process.title = "coterie lead"
  keepDebuggerClosed()
  return import("./runLead.ts")
}

/** `coterie lead` */
export const leadCommand = Command.make("lead", leadFlags, (given) =>
  Effect.flatMap(Effect.andThen(saveMemoryIfWanted, Effect.promise(load)), ({ runLead }) => runLead(given))
).pipe(
  withHelp({
    description: "Run a command only while this process leads; needs a store, and no agent",
    usage: "[flags] [-- COMMAND...]",
    uses: ["timeout"],
    examples: {
      "coterie lead --store redis://10.0.0.1:6379 --name worker -- node worker.js":
        "Run one worker among several machines",
      "coterie lead --store redis://10.0.0.1:6379 --name backup --period 1d -- ./backup.sh":
        "In every machine's crontab: run the job once a day",
      "coterie lead --store redis://10.0.0.1:6379 --name backup --now -- ./backup.sh":
        "Run that job again after it has failed"
    }
  })
)
