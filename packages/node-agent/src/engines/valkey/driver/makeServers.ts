/** Asks single servers about themselves. */
import { Effect } from "effect"

import { ownNode } from "./core/clusterNodes.ts"
import { listOf, readInfo, textOf } from "./core/replies.ts"
import { readServerInfo } from "./core/serverInfo.ts"
import type { Cluster } from "./makeCluster.ts"
import { askNodeList } from "./readCluster.ts"
import type { ValkeyServers } from "./ValkeyServers.ts"

/** A longer list would hold the server up. */
const channelsMax = 10_000

/** Uses the cluster's connections. */
export const makeServers = ({ options, send }: Cluster): ValkeyServers["Service"] => ({
  // CLUSTER MYID would need one more right.
  firstId: Effect.map(
    Effect.suspend(() => askNodeList(send, options().nodes[0] ?? "")),
    (nodes) => ownNode(nodes)?.id ?? ""
  ),
  knownIds: (address) => Effect.map(askNodeList(send, address), (nodes) => nodes.map(({ id }) => id)),
  shardChannels: Effect.fnUntraced(function* (address) {
    const count = Number(readInfo(textOf(yield* send(address, "INFO", "stats")), "pubsubshard_channels") ?? 0)
    if (count === 0 || count > channelsMax) return { count }
    return yield* Effect.match(send(address, "PUBSUB SHARDCHANNELS"), {
      onSuccess: (reply) => ({ count, names: listOf(reply).map(textOf) }),
      onFailure: () => ({ count })
    })
  }),
  info: (address) => Effect.map(send(address, "INFO"), (reply) => readServerInfo(textOf(reply)))
})
