/** A real Valkey Cluster with the engine over it, and what tests do with both. */
import { MigrationDispatcher, Placement, type PlannedMove } from "@coterie/rebalancer"
import { startValkeyCluster, type ValkeyCluster as Servers } from "@coterie/tools-engines"
import { Context, Effect, Layer } from "effect"
import { Cluster } from "ioredis"

import { layerValkey } from "../../../../src/engines/valkey/driver/valkey.ts"

/** The servers. */
export class Engine extends Context.Service<Engine, Servers>()(
  "@coterie/rebalancer/test/engine/valkey/servers/Engine"
) {}

export const seeds = ({ primaries }: Servers) => primaries.map(({ ports }) => `127.0.0.1:${ports["client"]}`)

/** Options with waits that are short enough for tests. */
export const quick = {
  enableSlotStats: true,
  window: "300 millis",
  patience: "20 seconds"
} satisfies Partial<Parameters<typeof layerValkey>[0]>

export const world = Layer.unwrap(
  Effect.map(startValkeyCluster(), (servers) =>
    Layer.merge(Layer.succeed(Engine, servers), layerValkey({ nodes: seeds(servers), ...quick }))
  )
)

/** A client of the cluster as applications have it. */
export const client = Effect.flatMap(Engine, (servers) =>
  Effect.acquireRelease(
    Effect.sync(() => new Cluster(seeds(servers).map((url) => `redis://${url}`))),
    (cluster) => Effect.sync(() => cluster.disconnect())
  )
)

/** Slots of a shard, as moves to another. */
export const movesOf = Effect.fn(function* (from: number, to: number, count: number) {
  const { nodes, shards } = yield* (yield* Placement).read
  const [source = "", target = ""] = [from, to].map((index) => nodes[index]?.id)
  const slots = [...shards.replicas.entries()].filter(([, owner]) => owner === from).map(([slot]) => slot)
  return slots.slice(0, count).map((slot): PlannedMove => ({ shard: slot, source, target, group: slot }))
})

export const dispatchAll = (moves: ReadonlyArray<PlannedMove>) =>
  Effect.flatMap(
    MigrationDispatcher,
    (dispatcher) => dispatcher.dispatchAll?.(moves) ?? Effect.die("this engine moves many slots by one command")
  )
