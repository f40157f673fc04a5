/** A Valkey Cluster as lines for people. */
import type { Paint } from "../../../cli/print/output.ts"
import { tableLines } from "../../../cli/print/table.ts"
import { shortBytes } from "../../../core/shortBytes.ts"
import type { ValkeyServerReport, ValkeyShardReport } from "./responses.ts"

const none = "-"

/** One line for each server, a shard's primary first. */
export const describeShards = (shards: ReadonlyArray<ValkeyShardReport>, paint: Paint): ReadonlyArray<string> =>
  tableLines(
    ["SLOTS", "SERVER", "ROLE", "ANSWERS", "KEYS", "MEMORY", "ZONE", "VERSION", "AGENT"].map(paint.strong),
    shards.flatMap((shard) =>
      shard.servers.map((server, index) => [
        index === 0 ? describeSlots(shard) : "",
        ...serverRow(server, index === 0 && shard.draining === true, paint)
      ])
    )
  )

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
  return maxBytes === undefined ? shortBytes(usedBytes) : `${shortBytes(usedBytes)} of ${shortBytes(maxBytes)}`
}
