import { Command } from "effect/cli"

import { asking } from "../../cli/runCommand.ts"

/** `coterie reload` */
export const reloadCommand = Command.make("reload", {}, () =>
  asking(
    () => import("./askToReload.ts"),
    ({ askToReload }) => askToReload
  )
).pipe(Command.withDescription("Make one agent read its configuration again; it applies all changes or none"))
