/** Commands that show the shards of the user's own processes. */
import { Argument, Command, Flag } from "effect/cli"

import { asking, showing, watch } from "../../cli/runCommand.ts"
import { memberArgument } from "../drain/commands.ts"

const shardsModule = () => import("./cli/shards.ts")

/** `coterie shards` */
export const shardsCommand = Command.make(
  "shards",
  {
    name: Argument.String("name").pipe(
      Argument.withDescription("List each shard of this name; without it, the processes of every name"),
      Argument.optional
    ),
    hot: Flag.Boolean("hot").pipe(
      Flag.withDescription("The 20 shards with the largest loads"),
      Flag.withDefault(false),
      Flag.withoutNegation
    ),
    watch
  },
  ({ hot, name, watch }) => showing(watch, shardsModule, ({ showShards }) => showShards(name, hot))
).pipe(Command.withDescription("Show which process runs which shards, since when and why"))

/** Names one shard. */
const oneShard = {
  key: Argument.String("key").pipe(Argument.withDescription("A key such as room-17")),
  isNumber: Flag.Boolean("number").pipe(
    Flag.withDescription("KEY is the number of a shard"),
    Flag.withDefault(false),
    Flag.withoutNegation
  ),
  space: Flag.String("of").pipe(
    Flag.withMetavar("NAME"),
    Flag.withDescription("Name of the shards; needed when processes run several kinds"),
    Flag.optional
  )
}

/** `coterie shard` */
export const shardCommand = Command.make("shard", oneShard, (wanted) =>
  asking(shardsModule, ({ showShard }) => showShard(wanted))
).pipe(
  Command.withDescription(
    "Show which process owns a key's shard, since when and why, and where the shard goes next"
  )
)

/** `coterie pin shard` */
export const pinShardCommand = Command.make(
  "shard",
  { ...oneShard, node: memberArgument },
  ({ node, ...wanted }) =>
    asking(
      () => import("./cli/pins.ts"),
      ({ pinShard }) => pinShard(wanted, node)
    )
).pipe(Command.withDescription("Move the shard of a key to a node, and pin it there"))

/** `coterie unpin shard` */
export const unpinShardCommand = Command.make("shard", oneShard, (wanted) =>
  asking(
    () => import("./cli/pins.ts"),
    ({ unpinShard }) => unpinShard(wanted)
  )
).pipe(Command.withDescription("Unpin the shard of a key, so that it may move again"))
