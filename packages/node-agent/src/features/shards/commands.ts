/** Commands that show the shards of the user's own processes. */
import { Argument, Command, Flag } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { readFlags, changeFlags } from "../../cli/options.ts"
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
    hot: onOff("hot", "The 20 shards with the largest loads"),
    watch
  },
  ({ hot, name, watch }) => showing(watch, shardsModule, ({ showShards }) => showShards(name, hot))
).pipe(
  withHelp({
    description: "Show which process runs which shards, since when and why",
    uses: readFlags,
    examples: {
      "coterie shards": "Show the processes and their shards",
      "coterie shards rooms --hot": "Show the busiest shards of rooms"
    }
  })
)

/** Names one shard. */
const oneShard = {
  key: Argument.String("key").pipe(Argument.withDescription("A key such as room-17")),
  isNumber: onOff("number", "KEY is the number of a shard"),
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
  withHelp({
    description: "Show which process owns a key's shard, why, and where the shard goes next",
    uses: readFlags,
    examples: { "coterie shard room-17": "Find the owner of a key" }
  })
)

const entitiesModule = () => import("./cli/entities.ts")

/** `coterie entities` */
export const entitiesCommand = Command.make(
  "entities",
  {
    name: Argument.String("name").pipe(Argument.withDescription("List the keys of this kind only"), Argument.optional),
    limit: Flag.Int("limit").pipe(
      Flag.withAlias("n"),
      Flag.withDescription("Maximum number of keys in each list, 1 to 100 (default 10)"),
      Flag.withDefault(10),
      Flag.filter(
        (count) => count >= 1 && count <= 100,
        (count) => `expected 1 to 100, got ${count}`
      )
    ),
    watch
  },
  ({ limit, name, watch }) => showing(watch, entitiesModule, ({ showEntities }) => showEntities(name, limit))
).pipe(
  withHelp({
    description: "List the keys whose entities are stuck, failing or busiest, with their owners",
    uses: readFlags,
    examples: { "coterie entities": "Find a stuck key" }
  })
)

/** `coterie entity` */
export const entityCommand = Command.make(
  "entity",
  {
    key: oneShard.key,
    space: oneShard.space,
    close: onOff("close", "Close the entity so that it is built again; it loses its memory")
  },
  (wanted) => asking(entitiesModule, ({ showEntity }) => showEntity(wanted))
).pipe(
  withHelp({
    description: "Show the age, queue, running method, deadline and last error of a key's entity, or close it",
    uses: readFlags,
    examples: {
      "coterie entity room-17": "Show what a key is doing",
      "coterie entity room-17 --close": "Interrupt a stuck key, and have it rebuilt"
    }
  })
)

/** `coterie pin shard` */
export const pinShardCommand = Command.make("shard", { ...oneShard, node: memberArgument }, ({ node, ...wanted }) =>
  asking(
    () => import("./cli/pins.ts"),
    ({ pinShard }) => pinShard(wanted, node)
  )
).pipe(
  withHelp({
    description: "Move the shard of a key to a node, and pin it there",
    uses: changeFlags,
    examples: { "coterie pin shard room-17 n2": "Keep a key's shard on n2" }
  })
)

/** `coterie unpin shard` */
export const unpinShardCommand = Command.make("shard", oneShard, (wanted) =>
  asking(
    () => import("./cli/pins.ts"),
    ({ unpinShard }) => unpinShard(wanted)
  )
).pipe(
  withHelp({
    description: "Unpin the shard of a key, so that it may move again",
    uses: changeFlags,
    examples: { "coterie unpin shard room-17": "Unpin a key's shard" }
  })
)
