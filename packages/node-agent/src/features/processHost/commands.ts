/** The command of the built-in host. */
import { Argument, Command } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { changeFlags } from "../../cli/options.ts"
import { asking } from "../../cli/runCommand.ts"

const node = Argument.String("node").pipe(Argument.withDescription("The node that has a new disk"))

/** `coterie accept-disk` */
export const acceptDiskCommand = Command.make("accept-disk", { node }, ({ node }) =>
  asking(
    () => import("./cli/acceptDisk.ts"),
    ({ acceptDisk }) => acceptDisk(node)
  )
).pipe(
  withHelp({
    description: "Let a node use a new disk in place of its missing data directory",
    uses: changeFlags,
    examples: { "coterie accept-disk n3": "Give up the replicas that were on the old disk of n3" }
  })
)
