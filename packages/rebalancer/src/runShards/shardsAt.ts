/** The layers behind `runShards`: the place where processes meet, the shards, and the port for `coterie shards`. */
import { Duration, Effect, Layer } from "effect"

import { ShardDirectory } from "../ShardDirectory.ts"
import { Shards } from "../Shards.ts"
import { ClusterShards } from "../shards/clusterShards.ts"
import type { RunShard, ShardOwn } from "../shards/shardWork.ts"
import { meet, type RunOptions } from "./meet.ts"

/** Takes part at the place that the options name. Fails when a port or a file cannot be opened. */
export const shardsAt = (
  options: RunOptions,
  run: RunShard<ShardOwn> | undefined
): Layer.Layer<ClusterShards, unknown> => {
  const { backpressureCpu, capacity, expect, handOver, lease, load, name, ops, shards } = options
  const running = ClusterShards.layer({
    name,
    shards,
    capacity,
    load,
    backpressureCpu,
    handOver,
    ...(expect === undefined ? {} : { expect }),
    ...(run === undefined ? {} : { run }),
    interval: Duration.divideUnsafe(lease, 4)
  })
  const asked =
    ops === undefined ? Layer.empty : Layer.provide(serving(ops), [ShardDirectory.layer(), asShards])
  return Layer.provideMerge(asked, running).pipe(Layer.provide(meet(options)))
}

const asShards = Layer.effect(
  Shards,
  ClusterShards.useSync(({ shards }) => shards)
)

/** Loaded only where it is wanted. */
const serving = (port: number) =>
  Layer.unwrap(
    Effect.map(
      Effect.promise(() => import("./serveShards.ts")),
      ({ serveShards }) => serveShards(port)
    )
  )
