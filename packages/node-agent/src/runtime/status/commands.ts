/** The command that shows the status. */
import { Command, Flag } from "effect/cli"

import { showing, watch } from "../../cli/runCommand.ts"
import type { Feature } from "../../Feature.ts"
import { statusFieldsOf } from "./StatusField.ts"

/** `coterie status` */
export const statusCommand = (features: ReadonlyArray<Feature>) =>
  Command.make(
    "status",
    {
      failOn: Flag.Literals("fail-on", ["degraded"]).pipe(
        Flag.withDescription("Exit code 4 unless the status is ok"),
        Flag.optional
      ),
      watch
    },
    ({ failOn, watch }) =>
      showing(
        watch,
        () => import("./showStatus.ts"),
        ({ showStatus }) => showStatus(statusFieldsOf(features), failOn)
      )
  ).pipe(Command.withDescription("The agent at a glance, and every problem with its remedy"))
