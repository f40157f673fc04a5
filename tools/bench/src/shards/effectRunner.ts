/** A process of Effect's own cluster, with its defaults; it says which shards it has. See `RunnerSettings`. */
import { NodeClusterSocket, NodeRuntime } from "@effect/platform-node"
import { PgClient } from "@effect/sql-pg"
import { Effect, Layer, Option, Redacted, Schedule } from "effect"
import { RunnerAddress, Sharding, ShardId } from "effect/cluster"

import type { RunnerSettings } from "./settings.ts"

const settings = JSON.parse(process.argv[2] ?? "{}") as RunnerSettings

const cluster = NodeClusterSocket.layer({
  storage: "sql",
  shardingConfig: {
    runnerAddress: Option.some(RunnerAddress.make("127.0.0.1", settings.port)),
    shardsPerGroup: settings.shards
  }
}).pipe(Layer.provide(PgClient.layer({ url: Redacted.make(settings.database) })))

const shards = Array.from({ length: settings.shards }, (_, index) => ShardId.make("default", index + 1))

const tellOwned = Effect.gen(function* () {
  const sharding = yield* Sharding.Sharding
  let told = ""
  yield* Effect.sync(() => {
    const owned = shards.filter((shard) => sharding.hasShardId(shard)).map(({ id }) => id - 1)
    const line = JSON.stringify({ owned })
    if (line !== told) process.stdout.write(`${line}\n`)
    told = line
  }).pipe(Effect.repeat(Schedule.spaced("5 millis")))
})

Layer.effectDiscard(Effect.forkScoped(tellOwned)).pipe(Layer.provide(cluster), Layer.launch, NodeRuntime.runMain)
