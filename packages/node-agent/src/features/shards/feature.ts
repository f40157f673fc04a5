/** Coordinates the shards of users' processes that follow the agents' election, and knows where each shard is. */
import { defineFeature } from "../../Feature.ts"
import {
  entitiesCommand,
  entityCommand,
  pinShardCommand,
  shardCommand,
  shardsCommand,
  unpinShardCommand
} from "./commands.ts"

/**
 * Adds `coterie shards`, `shard`, `pin shard`, `entities` and `entity`, and reports failing shards and keys in the
 * status. Needs `drain`.
 */
export const shards = defineFeature({
  name: "shards",
  rules: async () => [
    ...(await import("./core/rules.ts")).shardsRules,
    ...(await import("./core/entityRules.ts")).entityRules
  ],
  commands: [shardsCommand, shardCommand, entitiesCommand, entityCommand],
  subcommands: { pin: [pinShardCommand], unpin: [unpinShardCommand] },
  tables: async () => (await import("./tables.ts")).shardsTables,
  layer: async (config) => (await import("./layer.ts")).shardsLayer(config)
})
