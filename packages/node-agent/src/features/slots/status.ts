/** The Valkey Cluster in the status. */
import { fewOf } from "@coterie/election/rules"
import { Schema } from "effect"

import { shortBytes } from "../../core/shortBytes.ts"
import { isDown, rowsOf, type ShardRow } from "../../engines/valkey/health/core/clusterTable.ts"
import { statusField } from "../../runtime/status/StatusField.ts"

const ValkeySummary = Schema.Struct({
  primaries: Schema.Natural,
  replicas: Schema.Natural,
  /** Servers that do not answer. */
  down: Schema.Natural,
  /** Slots that have an owner. */
  slots: Schema.Natural,
  /** Memory in use on the primaries that answer. */
  usedBytes: Schema.Finite,
  zones: Schema.Array(Schema.String)
})

/** Such as "3 primaries, 3 replicas, 16384 slots, 1.2GiB on the primaries, zones a and b". */
const describeSummary = (summary: typeof ValkeySummary.Type): string => {
  const { down, primaries, replicas, slots, usedBytes, zones } = summary
  return [
    primaries === 1 ? "1 primary" : `${primaries} primaries`,
    replicas === 1 ? "1 replica" : `${replicas} replicas`,
    ...(down === 0 ? [] : [`${down} down`]),
    `${slots} slots`,
    `${shortBytes(usedBytes)} on the primaries`,
    ...(zones.length === 0 ? [] : [`${zones.length === 1 ? "zone" : "zones"} ${fewOf(zones)}`])
  ].join(", ")
}

/** The cluster at a glance; absent while no server answers. */
export const valkeyStatus = statusField({ name: "valkey", schema: ValkeySummary, line: describeSummary })

/** The value of that field; undefined when no server answers. */
export const valkeySummary = (table: ReadonlyArray<ShardRow>): typeof ValkeySummary.Type | undefined => {
  if (table.length === 0) return undefined
  const servers = table.flatMap(rowsOf)
  const primaries = table.flatMap(({ primary }) => primary ?? [])
  return {
    primaries: primaries.length,
    replicas: servers.length - primaries.length,
    down: servers.filter(isDown).length,
    slots: table.reduce((sum, { slots }) => sum + slots, 0),
    usedBytes: primaries.reduce((sum, { info }) => sum + (info?.usedBytes ?? 0), 0),
    zones: [...new Set(servers.flatMap(({ zone }) => zone ?? []))].toSorted()
  }
}
