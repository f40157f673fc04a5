/** The command that shows the status. */
import { Command, Flag } from "effect/cli"

import { showing, verbose, watch } from "../../cli/runCommand.ts"
import type { Feature } from "../../Feature.ts"
import { statusFieldsOf } from "./StatusField.ts"

/** `coterie status` */
export const statusCommand = (features: ReadonlyArray<Feature>) =>
  Command.make(
    "status",
    {
      failOn: Flag.Literals("fail-on", ["degraded"]).pipe(
        Flag.withDescription("Exit with 4 unless the status is ok"),
        Flag.optional
      ),
      verbose,
      watch
    },
    ({ failOn, verbose, watch }) =>
      showing(
        watch,
        () => import("./showStatus.ts"),
        ({ showStatus }) => showStatus(statusFieldsOf(features), failOn, verbose)
      )
  ).pipe(
    Command.withDescription("Show the health of the engine and the agents, and the remedy for each problem")
  )
