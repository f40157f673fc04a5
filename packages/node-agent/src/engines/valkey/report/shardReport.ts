/** Turns a row of the cluster's table into its report. */
import { rowsOf, type ServerRow, type ShardRow } from "../health/core/clusterTable.ts"
import type { ValkeyServerReport, ValkeyShardReport } from "./responses.ts"

/** One shard of `coterie engine`. */
export const shardReport = (shard: ShardRow): ValkeyShardReport => ({
  id: shard.id,
  slots: shard.slots,
  ranges: shard.ranges ?? [],
  ...(shard.isDraining ? { draining: true } : {}),
  servers: rowsOf(shard).map((server) => serverReport(server, server === shard.primary))
})

const serverReport = (server: ServerRow, isPrimary: boolean): ValkeyServerReport => {
  const { address, agents, drainedAs, failure, id, info, zone } = server
  return {
    id,
    address,
    role: isPrimary ? "primary" : "replica",
    answers: failure?.isRefusal !== false,
    detail: failure?.detail,
    replicating: info?.isReplicating,
    keys: info?.keys,
    usedBytes: info?.usedBytes,
    maxBytes: info?.maxBytes,
    zone,
    version: info?.version,
    agents,
    ...(drainedAs === undefined ? {} : { draining: true })
  }
}
