/** Asks single servers about themselves, with `INFO` and `CLUSTER NODES`. */
import { Effect } from "effect"

import { ownNode } from "./core/clusterNodes.ts"
import { textOf } from "./core/replies.ts"
import { readServerInfo } from "./core/serverInfo.ts"
import type { Cluster } from "./makeCluster.ts"
import { askNodeList } from "./readCluster.ts"
import type { ValkeyServers } from "./ValkeyServers.ts"

/** Uses the cluster's connections. */
export const makeServers = ({ options, send }: Cluster): ValkeyServers["Service"] => ({
  // CLUSTER MYID would need one more right.
  firstId: Effect.map(
    Effect.suspend(() => askNodeList(send, options().nodes[0] ?? "")),
    (nodes) => ownNode(nodes)?.id ?? ""
  ),
  knownIds: (address) => Effect.map(askNodeList(send, address), (nodes) => nodes.map(({ id }) => id)),
  info: (address) => Effect.map(send(address, "INFO"), (reply) => readServerInfo(textOf(reply)))
})
