/** The single servers of a Valkey or Redis Cluster: which one an address leads to, and what each says about itself. */
import { Context, type Effect } from "effect"

import type { ServerInfo } from "./ClusterSurvey.ts"
import type { ValkeyCommandFailed } from "./ValkeyClient.ts"

/** Queries single servers. Each request fails with `ValkeyCommandFailed` if the server refuses or does not respond. */
export class ValkeyServers extends Context.Service<
  ValkeyServers,
  {
    /** The node id of the server that the first address in `nodes` leads to, whatever address that server announces. */
    readonly firstId: Effect.Effect<string, ValkeyCommandFailed>
    /** What the server at the address says about itself now. */
    info(address: string): Effect.Effect<ServerInfo, ValkeyCommandFailed>
    /**
     * How many shard channels have subscribers at the server. `names` needs `+pubsub|shardchannels`, and is left out
     * beyond 10,000 channels.
     */
    shardChannels(
      address: string
    ): Effect.Effect<{ readonly count: number; readonly names?: ReadonlyArray<string> }, ValkeyCommandFailed>
    /**
     * The node ids that the server at the address lists. A server that joined later does not list one that was gone by
     * then.
     */
    knownIds(address: string): Effect.Effect<ReadonlyArray<string>, ValkeyCommandFailed>
  }
>()("@coterie/rebalancer/engine/valkey/ValkeyServers") {}
