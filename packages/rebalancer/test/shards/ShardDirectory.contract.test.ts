import { describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { ShardDirectory } from "../../src/index.ts"
import { combineDirectories } from "../../src/shards/run/combineDirectories.ts"
import { shardDirectoryContract } from "../../src/testing/index.ts"
import { finish, makeShardsCluster } from "../support/shardProcesses.ts"

const directories = {
  "of a node": (directory: ShardDirectory["Service"]) => directory,
  "of the ops port": (directory: ShardDirectory["Service"]) => combineDirectories(new Map([["rooms", directory]]))
}

describe.for(Object.entries(directories))("ShardDirectory %s", ([, directoryOf]) => {
  for (const { name, run } of shardDirectoryContract)
    it.effect(name, () =>
      Effect.gen(function* () {
        const cluster = yield* makeShardsCluster(["a"])
        const { directory, shards } = yield* cluster.start("a", { run: () => Effect.void })
        yield* finish(shards.ready)
        yield* Effect.provideService(run, ShardDirectory, directoryOf(directory))
      })
    )
})
