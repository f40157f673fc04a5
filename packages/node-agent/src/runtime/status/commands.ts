import { Command, Flag } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { readFlags } from "../../cli/options.ts"
import { showing, verbose, watch } from "../../cli/runCommand.ts"
import type { Feature } from "../../Feature.ts"
import { statusFieldsOf } from "./StatusField.ts"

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
    withHelp({
      description: "Show the health of the engine and the agents, with a remedy for each problem",
      uses: readFlags,
      examples: {
        "coterie status": "Ask the agent on this machine",
        "coterie status --endpoint 10.0.0.2:7480 --watch": "Watch through another agent",
        "coterie status --fail-on degraded": "Exit with 4 if there is a problem"
      }
    })
  )
