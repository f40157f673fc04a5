/** Asks single servers about themselves, with `INFO` and `CLUSTER NODES`. */
import { Effect } from "effect"

import { textOf } from "./core/replies.ts"
import { readNodeIds, readOwnId, readServerInfo } from "./core/serverInfo.ts"
import type { Cluster } from "./makeCluster.ts"
import type { ValkeyServers } from "./ValkeyServers.ts"

/** Uses the cluster's connections. */
export const makeServers = ({ options, send }: Cluster): ValkeyServers["Service"] => ({
  // CLUSTER MYID would need one more right.
  firstId: Effect.map(
    Effect.suspend(() => send(options().nodes[0] ?? "", "CLUSTER NODES")),
    (reply) => readOwnId(textOf(reply))
  ),
  knownIds: (address) => Effect.map(send(address, "CLUSTER NODES"), (reply) => readNodeIds(textOf(reply))),
  info: (address) => Effect.map(send(address, "INFO"), (reply) => readServerInfo(textOf(reply)))
})
