/** Commands about the slots of a Valkey Cluster. */
import { Argument, Command, Flag } from "effect/cli"

import { asking } from "../../cli/runCommand.ts"

/** Names one slot of a Valkey Cluster. */
const oneSlot = {
  slot: Argument.String("slot").pipe(
    Argument.withDescription("A slot of the Valkey Cluster, 0 to 16383, or a key such as {user:17}:cart")
  ),
  isKey: Flag.Boolean("key").pipe(
    Flag.withDescription("Treat SLOT as a key even if it is a number"),
    Flag.withDefault(false),
    Flag.withoutNegation
  )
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
  Command.withDescription("Why a slot, or the slot of a key, is where it is, and where else it could be")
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
).pipe(Command.withDescription("Why a primary has its present load, and what would reduce it"))

/** `coterie pin slot` */
export const pinSlotCommand = Command.make("slot", { ...oneSlot, node: server }, ({ node, ...wanted }) =>
  asking(
    () => import("./cli/slots.ts"),
    ({ pinSlot }) => pinSlot(wanted, node)
  )
).pipe(Command.withDescription("Keep a slot of the Valkey Cluster on a node's shard, even across failovers"))

/** `coterie unpin slot` */
export const unpinSlotCommand = Command.make("slot", oneSlot, (wanted) =>
  asking(
    () => import("./cli/slots.ts"),
    ({ unpinSlot }) => unpinSlot(wanted)
  )
).pipe(Command.withDescription("Let a slot move again"))
