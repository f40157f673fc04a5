/** What alerts on a Valkey Cluster need. */
import { Effect, Metric } from "effect"

import { isDown, rowsOf, type ShardRow } from "../../engines/valkey/health/core/clusterTable.ts"

const slotCount = 16_384

const clusterUp = Metric.gauge("slots_cluster_up", {
  description: "1 while this agent can read the Valkey Cluster"
})
const unserved = Metric.gauge("slots_unserved", {
  description: "Slots without a primary that answers; absent while the cluster cannot be read"
})
const servers = Metric.gauge("slots_servers", {
  description: "Servers of the cluster, by state: up or down; absent while the cluster cannot be read"
})
const serversUp = Metric.withAttributes(servers, { state: "up" })
const serversDown = Metric.withAttributes(servers, { state: "down" })
const movesBlocked = Metric.gauge("slots_moves_blocked", {
  description: "1 while a problem keeps slots from being planned or moved"
})

/** Updates the metrics. An empty table means that the cluster cannot be read; its old figures are then removed. */
export const reportSlotMetrics = Effect.fnUntraced(function* (
  table: ReadonlyArray<ShardRow>,
  areMovesBlocked: boolean
) {
  yield* Metric.update(clusterUp, table.length > 0 ? 1 : 0)
  yield* Metric.update(movesBlocked, areMovesBlocked ? 1 : 0)
  if (table.length === 0) {
    for (const gauge of [unserved, serversUp, serversDown]) yield* Metric.remove(gauge)
    return
  }
  const serving = table.filter(({ primary }) => primary?.isOnline === true && !isDown(primary))
  yield* Metric.update(unserved, slotCount - serving.reduce((sum, { slots }) => sum + slots, 0))
  const rows = table.flatMap(rowsOf)
  const down = rows.filter(isDown).length
  yield* Metric.update(serversUp, rows.length - down)
  yield* Metric.update(serversDown, down)
})
