/** The layers behind `runShards`: the place where processes meet, the shards, and the port for `coterie shards`. */
import type { Election } from "@coterie/election"
import type { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, Layer, Struct } from "effect"

import type { ShardOwn } from "../host/shardWork.ts"
import { ClusterShards } from "../node/clusterShards.ts"
import { ShardDirectory } from "../node/ShardDirectory.ts"
import type { ShardCode } from "../standbys/hostWork.ts"
import { bootstrap, type BootstrapFailure, intervalOf, type RunOptions } from "./bootstrap.ts"
import { checkPeersCount, storePeersCount } from "./peersCount.ts"
import { serveOps } from "./serveOps.ts"
import { followReadiness, serveProbes } from "./serveProbes.ts"
import { rememberShardCount } from "./shardCount.ts"

/** Takes part at the place that the options name. Fails when a port or a file cannot be opened. */
export const shardsAt = <State>(
  options: RunOptions,
  code: ShardCode<State, ShardOwn, never>
): Layer.Layer<ClusterShards | Election, BootstrapFailure | OptionInvalid> => {
  const running = ClusterShards.layer({
    ...Struct.pick(options, ["name", "shards", "capacity", "load", "backpressureCpu", "handOver", "expect"]),
    ...Struct.pick(options, ["standbys", "zone", "warmUp", "loadsAtOnce"]),
    ...code,
    interval: intervalOf(options)
  })
  const asked = options.ops === undefined ? Layer.empty : Layer.provide(serveOps(options), ShardDirectory.layer())
  const probed = Layer.effectDiscard(
    Effect.gen(function* () {
      if (options.probes !== undefined) yield* serveProbes(options, yield* followReadiness(yield* ClusterShards))
    })
  )
  const { stateFile } = options
  const counted =
    stateFile === undefined
      ? rememberShardCount(options)
      : Layer.effectDiscard(
          ClusterShards.use(({ accepted }) =>
            Effect.forkScoped(Effect.andThen(accepted, storePeersCount(stateFile, options)))
          )
        )
  return Layer.provideMerge(Layer.mergeAll(asked, probed, counted), running).pipe(
    Layer.provideMerge(bootstrap(options, options)),
    Layer.provide(stateFile === undefined ? Layer.empty : Layer.effectDiscard(checkPeersCount(stateFile, options)))
  )
}
