/** The options of a layer of shards, together with the code that it runs. */
import type { RunShard, ShardOwn } from "../host/shardWork.ts"
import type { ShardsOptions } from "../model/ShardsOptions.ts"

/** Options of a kind's `layer`. Leave out `name` and `shards`, which it takes from the kind. */
export type ShardsOptionsInput<R = ShardOwn> = (typeof ShardsOptions)["~type.make.in"] & {
  /**
   * The work of one shard. It is interrupted when the shard leaves, and restarted when it fails. It may end early: its
   * scope stays open while the shard is owned. Without `run`, this process owns no shards, but can call their owners.
   */
  readonly run?: RunShard<R>
}
