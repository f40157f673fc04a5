/** Commands that keep a leader, a shard or a slot on a node. */
import { Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"

import { oneShard } from "../../features/shards/commands.ts"
import { asking } from "../runCommand.ts"

const pins = () => import("../../features/drain/cli/pins.ts")
const slots = () => import("../../features/slots/cli/slots.ts")
const moving = () => import("../../runtime/election/transferLeader.ts")

const group = Argument.String("group").pipe(
  Argument.withDescription("A group of the engine, as coterie groups shows it")
)
const node = Argument.String("node").pipe(
  Argument.withDescription("Id of a member, as coterie members shows it")
)

/** Names one slot of a Valkey Cluster. */
export const oneSlot = {
  slot: Argument.String("slot").pipe(
    Argument.withDescription("A slot of the Valkey Cluster, 0 to 16383, or a key such as {user:17}:cart")
  ),
  isKey: Flag.Boolean("key").pipe(
    Flag.withDescription("SLOT is a key, though it is a number"),
    Flag.withDefault(false),
    Flag.withoutNegation
  )
}

const server = Argument.String("node").pipe(
  Argument.withDescription("Id of a member, or address of a server; without it, the slot stays where it is"),
  Argument.optional
)

/** `coterie pin` */
export const pin = Command.make("pin", {}, () => asking(pins, ({ showPins }) => showPins)).pipe(
  Command.withDescription(
    "Keep a leader, a shard or a slot on a node; without a subcommand, show what is pinned"
  ),
  Command.withSubcommands([
    Command.make("group", { group, node }, ({ group, node }) =>
      asking(moving, ({ moveLeadership }) =>
        moveLeadership({ group: Option.some(group), to: node, wait: false, stay: true })
      )
    ).pipe(
      Command.withDescription(
        "Hand a group's leadership to the replica beside a node, and keep it there; the same as leader GROUP --transfer NODE --stay"
      )
    ),
    Command.make("shard", { ...oneShard, node }, ({ node, ...wanted }) =>
      asking(pins, ({ pinShard }) => pinShard(wanted, node))
    ).pipe(Command.withDescription("Have the shard of a key go to a node, and keep it there")),
    Command.make("slot", { ...oneSlot, node: server }, ({ node, ...wanted }) =>
      asking(slots, ({ pinSlot }) => pinSlot(wanted, node))
    ).pipe(
      Command.withDescription("Keep a slot of the Valkey Cluster on a node's shard, also over fail-overs")
    )
  ])
)

/** `coterie unpin` */
export const unpin = Command.make("unpin").pipe(
  Command.withDescription("Let a leader, a shard or a slot go where it is best"),
  Command.withSubcommands([
    Command.make("group", { group }, ({ group }) => asking(pins, ({ unpinGroup }) => unpinGroup(group))).pipe(
      Command.withDescription("Let a group be led from where it is best")
    ),
    Command.make("shard", oneShard, (wanted) => asking(pins, ({ unpinShard }) => unpinShard(wanted))).pipe(
      Command.withDescription("Let the shard of a key go where it is best")
    ),
    Command.make("slot", oneSlot, (wanted) => asking(slots, ({ unpinSlot }) => unpinSlot(wanted))).pipe(
      Command.withDescription("Let a slot move again")
    )
  ])
)
