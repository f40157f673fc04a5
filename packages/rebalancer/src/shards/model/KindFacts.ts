/** What the work of a shard can learn about its surroundings. Only stored entities need it. */
import { Context } from "effect"

/** How many shards the kind has. A kind's layer provides it to `run`. */
export const ShardCount = Context.Reference<number | undefined>("@coterie/rebalancer/shards/ShardCount", {
  defaultValue: () => undefined
})

/** The name of the cluster, from its `PeerCalls`. A kind's `layerLocal` has none. */
export const ClusterName = Context.Reference<string | undefined>("@coterie/rebalancer/shards/ClusterName", {
  defaultValue: () => undefined
})
