/**
 * Where an agent's kinds of shards store their numbers: with the election if it has a place, and in the state directory
 * in any case. So an agent without a vote remembers them too, and so does one whose `election.strategy` has changed.
 */
import { join } from "node:path"

import type { Election } from "@coterie/election"
import { countsInFile } from "@coterie/election/internal/stateFile"
import { Effect } from "effect"

import { openStateFolder } from "../../config/files/stateFolder.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"

type ShardCounts = NonNullable<Election["Service"]["shardCounts"]>

export const agentCounts = (config: RuntimeConfig, { shardCounts }: Election["Service"]): ShardCounts => {
  const own = Effect.map(openStateFolder(config), (folder) => countsInFile(join(folder, "promise.json")))
  return {
    read: Effect.fnUntraced(function* (kind) {
      return (yield* shardCounts?.read(kind) ?? Effect.undefined) ?? (yield* (yield* own).read(kind))
    }),
    keep: (kind, shards) =>
      Effect.all(
        [
          shardCounts?.keep(kind, shards) ?? Effect.void,
          Effect.ignore(Effect.flatMap(own, (file) => file.keep(kind, shards)))
        ],
        { concurrency: 2, discard: true }
      )
  }
}
