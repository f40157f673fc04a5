/** The command that shows and carries out a plan. The features `rebalancer` and `slots` both have it. */
import { Command, Flag } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { readFlags, changeFlags } from "../../cli/options.ts"
import { asking } from "../../cli/runCommand.ts"

const rebalanceModule = () => import("./cli/rebalance.ts")

const allowsNoReplica = onOff("allow-no-replica", "Also give slots to primaries that are waiting for a replica")

/** `coterie rebalance` */
export const rebalanceCommand = Command.make(
  "rebalance",
  {
    assumptions: Flag.String("if").pipe(
      Flag.withMetavar("ASSUMPTION"),
      Flag.withDescription('Such as "add 2 nodes", "drain NODE" or "lose NODE"; may be repeated'),
      Flag.atLeast(0)
    ),
    commands: onOff("commands", "Print only the commands for moving the slots manually"),
    allowsNoReplica
  },
  ({ commands, ...wanted }) => asking(rebalanceModule, ({ showBalance }) => showBalance(wanted, commands))
).pipe(
  withHelp({
    description: "Measure the load and print which slots or shards should move, and what that gains",
    uses: readFlags,
    examples: {
      "coterie rebalance": "Show the plan",
      'coterie rebalance --if "add 2 nodes"': "Show what two more nodes would gain"
    }
  }),
  Command.withSubcommands([
    Command.make("apply", { allowsNoReplica }, (flags) =>
      asking(rebalanceModule, ({ applyBalance }) => applyBalance(flags.allowsNoReplica))
    ).pipe(
      withHelp({
        description: "Carry out the plan; exit code 6 if a move fails. After Ctrl-C, run it again to continue",
        uses: changeFlags,
        examples: { "coterie rebalance apply": "Move the slots or shards now" }
      })
    )
  ])
)
