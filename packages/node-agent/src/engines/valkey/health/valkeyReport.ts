/** A Valkey Cluster in the shapes of the API. */
import type { ValkeyServerReport, ValkeyShardReport } from "../../../features/slots/responses.ts"
import type { valkeyStatus } from "../../../features/slots/status.ts"
import { rowsOf, type ServerRow, type ShardRow } from "./core/clusterTable.ts"

/** One shard of `store`. */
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

/** The cluster at a glance; undefined when no server answers. */
export const valkeySummary = (
  table: ReadonlyArray<ShardRow>
): typeof valkeyStatus.schema.Type | undefined => {
  if (table.length === 0) return undefined
  const servers = table.flatMap(rowsOf)
  const primaries = table.flatMap(({ primary }) => primary ?? [])
  return {
    primaries: primaries.length,
    replicas: servers.length - primaries.length,
    down: servers.filter(({ failure }) => failure?.isRefusal === false).length,
    slots: table.reduce((sum, { slots }) => sum + slots, 0),
    usedBytes: primaries.reduce((sum, { info }) => sum + (info?.usedBytes ?? 0), 0),
    zones: [...new Set(servers.flatMap(({ zone }) => zone ?? []))].toSorted()
  }
}
