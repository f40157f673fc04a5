/** The layers behind `runShards`: the place where processes meet, the shards, and the port for `coterie shards`. */
import type { Election } from "@coterie/election"
import type { OptionInvalid } from "@coterie/membership/options"
import { Duration, Effect, Layer, Struct } from "effect"

import { Shards } from "../../Shards.ts"
import type { ShardOwn } from "../host/shardWork.ts"
import { ClusterShards } from "../node/clusterShards.ts"
import { ShardDirectory } from "../node/ShardDirectory.ts"
import type { ShardCode } from "../standbys/hostWork.ts"
import { bootstrap, type BootstrapFailure, leaseOf, type RunOptions } from "./bootstrap.ts"
import { serveProbes } from "./serveProbes.ts"
import { rememberShardCount } from "./shardCount.ts"

/** Takes part at the place that the options name. Fails when a port or a file cannot be opened. */
export const shardsAt = <State>(
  options: RunOptions,
  code: ShardCode<State, ShardOwn, never>
): Layer.Layer<ClusterShards | Election, BootstrapFailure | OptionInvalid> => {
  const { ops } = options
  const running = ClusterShards.layer({
    ...Struct.pick(options, ["name", "shards", "capacity", "load", "backpressureCpu", "handOver", "expect"]),
    ...Struct.pick(options, ["standbys", "zone", "warmUp", "loadsAtOnce"]),
    ...code,
    interval: Duration.divideUnsafe(leaseOf(options), 4)
  })
  const asked = ops === undefined ? Layer.empty : Layer.provide(serving(ops), [ShardDirectory.layer(), asShards])
  return Layer.provideMerge(Layer.mergeAll(asked, serveProbes(options), rememberShardCount(options)), running).pipe(
    Layer.provideMerge(bootstrap(options))
  )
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
