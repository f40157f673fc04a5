/** Commands that show where replicas are, and which of them move, and commands that settle a doubt about a group. */
import { Argument, Command, Flag } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { changeFlags, readFlags } from "../../cli/options.ts"
import { asking } from "../../cli/runCommand.ts"
import type { Feature } from "../../Feature.ts"

const queries = () => import("./cli/queries.ts")

const settling = () => import("./cli/settle.ts")

const group = Argument.String("group").pipe(Argument.withDescription("The name of a group"))

/** `coterie replicas` */
export const replicasCommand = Command.make("replicas", {}, () =>
  asking(queries, ({ showReplicas }) => showReplicas)
).pipe(
  withHelp({
    description: "Show the nodes, the groups that need attention, and each move with its step",
    uses: readFlags,
    examples: { "coterie replicas --json": "List every replica of every group" }
  })
)

const rebalanceCommand = Command.make("rebalance", {}, () =>
  asking(queries, ({ showMoves }) => showMoves)
).pipe(
  withHelp({
    description: "Show which replicas are moving, and which should move",
    uses: readFlags,
    examples: { "coterie rebalance": "Show the plan" }
  })
)

/** `coterie rebalance`, unless a feature that balances slots or shards has it. */
export const rebalanceCommands = (features: ReadonlyArray<Feature>) =>
  features.some(({ commands = [] }) => commands.some(({ name }) => name === "rebalance"))
    ? []
    : [rebalanceCommand]

/** `coterie why replicas` */
export const whyReplicasCommand = Command.make("replicas", { group }, ({ group }) =>
  asking(queries, ({ whyReplicas }) => whyReplicas(group))
).pipe(
  withHelp({
    description: "Explain where a group's replicas are, and what moves them or holds them back",
    uses: readFlags,
    examples: { "coterie why replicas t2": "Explain the group t2" }
  })
)

const consent = {
  yes: onOff("yes", "Go ahead without asking"),
  dryRun: onOff("dry-run", "Only print what would be given up")
}

const recoverCommand = Command.make(
  "recover",
  {
    group,
    node: Flag.String("from").pipe(
      Flag.withMetavar("NODE"),
      Flag.withDescription(
        "The node whose replica is the group from now on; the replica must be running and have a leader"
      )
    ),
    ...consent
  },
  (wanted) => asking(settling, ({ settle }) => settle("recover", wanted))
).pipe(
  withHelp({
    description: "Make one node's replica the group, and stop the others without deleting their data",
    uses: changeFlags,
    examples: { "coterie group recover t2 --from n1": "Accept the survivor that you have recovered on n1" }
  })
)

const discardCommand = Command.make(
  "discard",
  {
    group,
    node: Argument.String("node").pipe(
      Argument.withDescription("The id of a node, or the name of a replica")
    ),
    ...consent
  },
  (wanted) => asking(settling, ({ settle }) => settle("discard", wanted))
).pipe(
  withHelp({
    description: "Give one node's replica up; a voter is rebuilt before its data is deleted",
    uses: changeFlags,
    examples: { "coterie group discard t2 n3": "Rebuild the damaged replica of t2 on n3" }
  })
)

/** `coterie group` */
export const groupCommand = Command.make("group").pipe(
  withHelp({
    description: "Recover a replicated group, or discard one of its replicas",
    uses: [],
    examples: {}
  }),
  Command.withSubcommands([recoverCommand, discardCommand])
)
