/** A Valkey Cluster as lines for people. */
import type { StatusReport } from "../../../api/responses.ts"
import type { Paint } from "../../../cli/output.ts"
import { tableLines } from "../../../cli/table.ts"
import { fewOf } from "../../../core/listed.ts"
import type { ValkeyServerReport, ValkeyShardReport } from "../../groups/responses.ts"

const none = "-"

/** One line for each server, a shard's primary first. */
export const describeShards = (
  shards: ReadonlyArray<ValkeyShardReport>,
  paint: Paint
): ReadonlyArray<string> =>
  tableLines(
    ["SLOTS", "SERVER", "ROLE", "ANSWERS", "KEYS", "MEMORY", "ZONE", "VERSION", "AGENT"].map(paint.strong),
    shards.flatMap((shard) =>
      shard.servers.map((server, index) => [
        index === 0 ? describeSlots(shard) : "",
        ...serverRow(server, index === 0 && shard.draining === true, paint)
      ])
    )
  )

/** Such as "3 primaries, 3 replicas, 16384 slots, 1.2GiB on the primaries, zones a and b". */
export const describeSummary = (summary: NonNullable<StatusReport["valkey"]>): string => {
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

const describeSlots = ({ ranges, slots }: ValkeyShardReport): string => {
  const [only, second] = ranges
  if (only === undefined) return "0"
  return second === undefined ? `${slots} (${only.first}-${only.last})` : `${slots} (${ranges.length} ranges)`
}

const serverRow = (server: ValkeyServerReport, isEmptied: boolean, paint: Paint): ReadonlyArray<string> => [
  server.address,
  [
    server.role,
    ...(server.replicating === false ? ["not in sync"] : []),
    ...(isEmptied || server.draining === true ? ["draining"] : [])
  ].join(", "),
  server.answers ? paint.good("yes") : paint.bad("no"),
  server.keys === undefined ? none : String(server.keys),
  describeMemory(server),
  server.zone ?? none,
  server.version ?? none,
  server.agents.length === 0 ? none : server.agents.join(",")
]

const describeMemory = ({ maxBytes, usedBytes }: ValkeyServerReport): string => {
  if (usedBytes === undefined) return none
  return maxBytes === undefined
    ? shortBytes(usedBytes)
    : `${shortBytes(usedBytes)} of ${shortBytes(maxBytes)}`
}

const units = ["B", "KiB", "MiB", "GiB", "TiB"]

const shortBytes = (bytes: number): string => {
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10))
  return `${Number((bytes / 1024 ** power).toFixed(1))}${units[power]}`
}
