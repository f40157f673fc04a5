/** Commands that show the members and what happened to them. */
import { Argument, Command } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { readFlags, changeFlags } from "../../cli/options.ts"
import { asking, showing, watch } from "../../cli/runCommand.ts"

/** `coterie members` */
export const membersCommand = Command.make(
  "members",
  {
    wide: onOff("wide", "Also show versions, round trips, and suspicions with their reasons"),
    watch
  },
  ({ watch, wide }) =>
    showing(
      watch,
      () => import("./cli/members.ts"),
      ({ showMembers }) => showMembers(wide)
    )
).pipe(
  withHelp({
    description: "List the members as one agent sees them; * marks that agent",
    uses: readFlags,
    examples: { "coterie members --wide": "List the agents with their versions and round trips" }
  }),
  Command.withSubcommands([
    Command.make(
      "force-leave",
      {
        node: Argument.String("node").pipe(Argument.withDescription("Id of a dead member, as coterie members shows it"))
      },
      ({ node }) =>
        asking(
          () => import("./cli/forceLeave.ts"),
          ({ forceLeave }) => forceLeave(node)
        )
    ).pipe(
      withHelp({
        description: "With SWIM: permanently mark a dead member as left; exit code 5 if it is not dead",
        uses: changeFlags,
        examples: { "coterie members force-leave n4": "Mark a dead agent as left" }
      })
    )
  ])
)
