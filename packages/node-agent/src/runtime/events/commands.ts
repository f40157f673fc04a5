/** The command that shows events. */
import { Command, Flag } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { readFlags } from "../../cli/options.ts"
import { asking } from "../../cli/runCommand.ts"
import { durationBetween } from "../../config/configValues.ts"
import type { Feature } from "../../Feature.ts"

/** `coterie events` */
export const eventsCommand = (features: ReadonlyArray<Feature>) =>
  Command.make(
    "events",
    {
      follow: onOff("follow", "Keep printing events as they happen").pipe(Flag.withAlias("f")),
      since: Flag.String("since").pipe(
        Flag.withMetavar("DURATION"),
        Flag.withDescription("Events of the last 10m or 2h, instead of the last 100"),
        Flag.withSchema(durationBetween("1ms", "365d")),
        Flag.optional
      )
    },
    (wanted) =>
      asking(
        () => import("./showEvents.ts"),
        ({ showEvents }) => showEvents(features, wanted)
      )
  ).pipe(
    withHelp({
      description: "Show what happened to members and leaders; with --json, one object per line",
      uses: readFlags,
      examples: {
        "coterie events --since 2h": "Show the last two hours",
        "coterie events --follow --json": "Stream events to a script"
      }
    })
  )
