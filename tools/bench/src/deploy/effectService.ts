/**
 * A process of the same service on Effect's own cluster, with its defaults. Each shard has one entity, which loads when
 * it is first called.
 */
import process from "node:process"

import { NodeClusterSocket, NodeRuntime } from "@effect/platform-node"
import { PgClient } from "@effect/sql-pg"
import { Effect, Layer, Option, Redacted, Schema } from "effect"
import { Entity, EntityId, RunnerAddress, Sharding } from "effect/cluster"
import { Rpc } from "effect/rpc"

import { connectCounters } from "./counters.ts"
import { report, type ServiceSettings } from "./protocol.ts"
import { keysOf, startClients } from "./startClients.ts"

const settings = JSON.parse(process.argv[2] ?? "") as ServiceSettings
const counters = connectCounters(settings)

const CounterEntity = Entity.make("Counter", [Rpc.make("Raise", { success: Schema.Finite, error: Schema.String })])

const owned = new Set<number>()
const setOwned = (shard: number, isOwned: boolean) =>
  Effect.sync(() => {
    owned[isOwned ? "add" : "delete"](shard)
    report({ owned: [...owned] })
  })

const entities = CounterEntity.toLayer(
  Effect.gen(function* () {
    const shard = (yield* Entity.CurrentAddress).shardId.id - 1
    const counter = yield* Effect.promise((signal) => counters.load(shard, signal))
    yield* Effect.acquireRelease(setOwned(shard, true), () => setOwned(shard, false))
    // The cluster has no fencing token. A typed error keeps the entity and its state alive while the database is down.
    const raise = async () => (counter.value = await counters.raise(shard, 0))
    return { Raise: () => Effect.tryPromise({ try: raise, catch: String }) }
  }),
  { concurrency: "unbounded" }
)

const clients = Effect.gen(function* () {
  const sharding = yield* Sharding.Sharding
  const clientOf = yield* CounterEntity.client
  const run = Effect.runPromiseWith(yield* Effect.context())
  const keys = keysOf(settings.shards, (key) => sharding.getShardId(EntityId.make(key), "default").id - 1)
  const stop = startClients("Call", settings.shards, (shard) => run(clientOf(keys[shard] ?? "").Raise()))
  yield* Effect.addFinalizer(() => Effect.promise(stop))
  report({ _tag: "Ready" })
})

const cluster = NodeClusterSocket.layer({
  storage: "sql",
  shardingConfig: {
    runnerAddress: Option.some(RunnerAddress.make("127.0.0.1", settings.port)),
    shardsPerGroup: settings.shards
  }
}).pipe(Layer.provide(PgClient.layer({ url: Redacted.make(settings.database) })))

// On SIGTERM the layers close in this order, so the clients finish their calls first.
Layer.effectDiscard(clients).pipe(Layer.provide(entities), Layer.provide(cluster), Layer.launch, NodeRuntime.runMain)
