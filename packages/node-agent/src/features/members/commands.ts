/** Commands that show the members and what happened to them. */
import { Argument, Command, Flag } from "effect/cli"

import { asking, showing, watch } from "../../cli/runCommand.ts"

/** `coterie members` */
export const membersCommand = Command.make(
  "members",
  {
    wide: Flag.Boolean("wide").pipe(
      Flag.withDescription("Also show versions, round trips, and suspicions with their reasons"),
      Flag.withDefault(false),
      Flag.withoutNegation
    ),
    watch
  },
  ({ watch, wide }) =>
    showing(
      watch,
      () => import("./cli/members.ts"),
      ({ showMembers }) => showMembers(wide)
    )
).pipe(
  Command.withDescription("List the members as one agent sees them; * marks that agent"),
  Command.withSubcommands([
    Command.make(
      "force-leave",
      {
        node: Argument.String("node").pipe(
          Argument.withDescription("Id of a dead member, as coterie members shows it")
        )
      },
      ({ node }) =>
        asking(
          () => import("./cli/forceLeave.ts"),
          ({ forceLeave }) => forceLeave(node)
        )
    ).pipe(
      Command.withDescription(
        "With SWIM: permanently mark a dead member as left; exit code 5 if it is not dead"
      )
    )
  ])
)
