/** Commands about the slots of a Valkey Cluster. */
import { Argument, Command } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { readFlags, changeFlags } from "../../cli/options.ts"
import { asking } from "../../cli/runCommand.ts"

/** Names one slot of a Valkey Cluster. */
const oneSlot = {
  slot: Argument.String("slot").pipe(
    Argument.withDescription("A slot of the Valkey Cluster, 0 to 16383, or a key such as {user:17}:cart")
  ),
  isKey: onOff("key", "Treat SLOT as a key even if it is a number")
}

const server = Argument.String("node").pipe(
  Argument.withDescription("Id of a member, or address of a server; without it, the slot stays where it is"),
  Argument.optional
)

/** `coterie why shard` */
export const whySlotCommand = Command.make("shard", oneSlot, (wanted) =>
  asking(
    () => import("./cli/slots.ts"),
    ({ whySlot }) => whySlot(wanted)
  )
).pipe(
  withHelp({
    description: "Explain why a slot, or the slot of a key, is where it is, and where else it could be",
    uses: readFlags,
    examples: { "coterie why shard '{user:17}:cart'": "Explain the place of a key's slot" }
  })
)

/** `coterie why node` */
export const whyNodeCommand = Command.make(
  "node",
  {
    node: Argument.String("node").pipe(
      Argument.withDescription("Address of a server of the Valkey Cluster, or id of its agent")
    )
  },
  ({ node }) =>
    asking(
      () => import("../rebalancer/cli/rebalance.ts"),
      ({ whyPlaced }) => whyPlaced({ node })
    )
).pipe(
  withHelp({
    description: "Explain why a primary has its present load, and what would reduce it",
    uses: readFlags,
    examples: { "coterie why node 10.0.0.1:6379": "Explain a primary's load" }
  })
)

/** `coterie pin slot` */
export const pinSlotCommand = Command.make("slot", { ...oneSlot, node: server }, ({ node, ...wanted }) =>
  asking(
    () => import("./cli/slots.ts"),
    ({ pinSlot }) => pinSlot(wanted, node)
  )
).pipe(
  withHelp({
    description: "Keep a slot of the Valkey Cluster on a node's shard, even across failovers",
    uses: changeFlags,
    examples: { "coterie pin slot 866 10.0.0.1:6379": "Keep slot 866 on that server's shard" }
  })
)

/** `coterie unpin slot` */
export const unpinSlotCommand = Command.make("slot", oneSlot, (wanted) =>
  asking(
    () => import("./cli/slots.ts"),
    ({ unpinSlot }) => unpinSlot(wanted)
  )
).pipe(
  withHelp({
    description: "Let a slot move again",
    uses: changeFlags,
    examples: { "coterie unpin slot 866": "Unpin slot 866" }
  })
)
