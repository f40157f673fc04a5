import { Command } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { atFirstEndpoint, changeFlags } from "../../cli/options.ts"
import { asking } from "../../cli/runCommand.ts"

/** `coterie reload` */
export const reloadCommand = Command.make("reload", {}, () =>
  asking(
    () => import("./askToReload.ts"),
    ({ askToReload }) => askToReload
  ).pipe(atFirstEndpoint)
).pipe(
  withHelp({
    description: "Make one agent read its configuration again; it applies all changes or none",
    uses: changeFlags,
    examples: { "coterie reload": "Reload the agent on this machine" }
  })
)
