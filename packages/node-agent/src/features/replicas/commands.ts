/** Commands that show where replicas are, and which of them move. */
import { Argument, Command } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { readFlags } from "../../cli/options.ts"
import { asking } from "../../cli/runCommand.ts"
import type { Feature } from "../../Feature.ts"

const queries = () => import("./cli/queries.ts")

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
export const whyReplicasCommand = Command.make(
  "replicas",
  { group: Argument.String("group").pipe(Argument.withDescription("The name of a group")) },
  ({ group }) => asking(queries, ({ whyReplicas }) => whyReplicas(group))
).pipe(
  withHelp({
    description: "Explain where a group's replicas are, and what moves them or holds them back",
    uses: readFlags,
    examples: { "coterie why replicas t2": "Explain the group t2" }
  })
)
