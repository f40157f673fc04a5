/** Commands that show the members and what happened to them. */
import { Argument, Command, Flag } from "effect/cli"

import { asking, showing, watch } from "../../cli/runCommand.ts"
import { durationBetween } from "../../config/configValues.ts"

/** `coterie members` */
export const members = Command.make(
  "members",
  {
    wide: Flag.Boolean("wide").pipe(
      Flag.withDescription("Also versions, round trips, and who suspects whom and why"),
      Flag.withDefault(false),
      Flag.withoutNegation
    ),
    watch
  },
  ({ watch, wide }) =>
    showing(
      watch,
      () => import("../groups/cli/groups.ts"),
      ({ showMembers }) => showMembers(wide)
    )
).pipe(
  Command.withDescription("Every member as this node sees it; * marks the node that answers"),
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
        "With SWIM: have every member see a dead one as left, for good; exit code 5 unless it is dead"
      )
    )
  ])
)

/** `coterie events` */
export const events = Command.make(
  "events",
  {
    follow: Flag.Boolean("follow").pipe(
      Flag.withAlias("f"),
      Flag.withDescription("Keep printing events as they happen"),
      Flag.withDefault(false),
      Flag.withoutNegation
    ),
    since: Flag.String("since").pipe(
      Flag.withMetavar("DURATION"),
      Flag.withDescription("Events of the last 10m or 2h, instead of the last 100"),
      Flag.withSchema(durationBetween("1ms", "365d")),
      Flag.optional
    )
  },
  (wanted) =>
    asking(
      () => import("../../runtime/events/showEvents.ts"),
      ({ showEvents }) => showEvents(wanted)
    )
).pipe(
  Command.withDescription(
    "What happened here: members, leaders, hand-overs; with --json a JSON object a line"
  )
)
