/** Coordinates the shards of users' processes that follow the agents' election, and knows where each shard is. */
import { defineFeature } from "../../Feature.ts"
import { pinShardCommand, shardCommand, shardsCommand, unpinShardCommand } from "./commands.ts"

/** Adds `coterie shards`, `shard` and `pin shard`, and reports failing shards in the status. Needs `drain`. */
export const shards = defineFeature({
  name: "shards",
  rules: async () => (await import("./core/rules.ts")).shardsRules,
  commands: [shardsCommand, shardCommand],
  subcommands: { pin: [pinShardCommand], unpin: [unpinShardCommand] },
  tables: async () => (await import("./tables.ts")).shardsTables,
  layer: async (config) => (await import("./layer.ts")).shardsLayer(config)
})
