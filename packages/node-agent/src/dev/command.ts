/** The command `coterie dev`; what it does is imported when it runs. */
import { Effect } from "effect"
import { Command } from "effect/cli"

import { withHelp } from "../cli/help/withHelp.ts"
import { devFlags } from "./flags.ts"

/** How the demo starts its nodes: the same program, called with this subcommand. */
const node = Command.make("node", {}, () =>
  Effect.flatMap(
    Effect.promise(() => import("./node/node.ts")),
    ({ runNode }) => runNode
  )
).pipe(Command.withDescription("One node of the demo; coterie dev starts it"), Command.unlisted)

/** `coterie dev`: five agents on this machine with slow links between them. */
export const devCommand = Command.make("dev", devFlags, (flags) =>
  Effect.flatMap(
    Effect.promise(() => import("./dev.ts")),
    ({ runDev }) => runDev(flags)
  )
).pipe(
  withHelp({
    description: "Run a demo with a web UI: five agents on this machine move a badly placed leader",
    uses: ["json"],
    examples: {
      "coterie dev": "Run the demo until Ctrl-C",
      "coterie dev --once --latency a-b=80ms": "Add a slow link, and stop when the leader is well placed"
    }
  }),
  Command.withSubcommands([node])
)
