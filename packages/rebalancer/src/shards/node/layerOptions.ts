/** The options of a layer of shards, together with the code that it runs. */
import type { RunShard, ShardOwn } from "../host/shardWork.ts"
import type { ShardsOptions } from "../model/ShardsOptions.ts"
import type { ShardState } from "../model/ShardState.ts"
import type { RunWithState } from "../standbys/promote.ts"

/** Options of a kind's `layer`, and of `Shards.layer`. A kind has its `name` and `shards` already. */
export type ShardsOptionsInput<R = ShardOwn> = (typeof ShardsOptions)["~type.make.in"] & {
  /**
   * The work of one shard. It is interrupted when the shard leaves, and restarted when it fails. It may end early: its
   * scope stays open while the shard is owned. Without `run`, this process owns no shards, but can call their owners.
   */
  readonly run?: RunShard<R>
}

/** Options of `Shards.layer` for shards that have state. At most 4,096 shards. */
export type StatefulShardsOptions<State, R = ShardOwn, R2 = never> = (typeof ShardsOptions)["~type.make.in"] & {
  readonly state: ShardState<State, R2>
  /** As without `state`, but it starts only when the state is loaded, fenced and current. */
  readonly run: RunWithState<State, R>
}
