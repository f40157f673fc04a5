/** The slots and servers of a Valkey Cluster as tables for `coterie sql`. */
import { Schema } from "effect"

import { slotCount } from "../../engines/valkey/driver/core/slots.ts"
import type { ValkeyShardReport } from "../../engines/valkey/report/responses.ts"
import { askForRows } from "../../tables/askForRows.ts"
import { defineTable, type FeatureTables } from "../../tables/Table.ts"
import { keySlot } from "./core/keySlot.ts"
import { ValkeyStoreApi, ValkeyStoreReport } from "./engineApi.ts"

const fromShards = <Row>(rowsOf: (shards: ReadonlyArray<ValkeyShardReport>) => ReadonlyArray<Row>) => ({
  cachedMillis: 1000,
  read: askForRows(
    ValkeyStoreApi,
    (agent) => agent.state.store(),
    ({ valkey }) =>
      valkey === undefined || valkey.shards.length === 0
        ? { rows: [], warnings: valkey?.problems ?? [] }
        : { rows: rowsOf(valkey.shards) }
  )
})

const primaryOf = (shard: ValkeyShardReport | undefined) => shard?.servers.find(({ role }) => role === "primary")

/** The shard of each slot. */
const ownersIn = (shards: ReadonlyArray<ValkeyShardReport>) => {
  const owners = Array.from<ValkeyShardReport | undefined>({ length: slotCount })
  for (const shard of shards) for (const { first, last } of shard.ranges) owners.fill(shard, first, last + 1)
  return owners
}

const shardFields = ValkeyStoreReport.fields.valkey.schema.members[0].fields.shards.value.fields
const serverFields = shardFields.servers.value.fields

const slots = defineTable({
  name: "slots",
  comment: "The 16,384 slots of a Valkey or Redis Cluster",
  fields: { ...serverFields, slot: Schema.Natural, shard: shardFields.id },
  columns: {
    slot: { type: "integer", comment: "0 to 16383" },
    address: { name: "owner", comment: "The address of the primary that serves it; NULL if there is none" },
    shard: { name: "shard_id", comment: "The id of that primary's shard" },
    draining: "Whether a drain is emptying that shard"
  },
  ...fromShards((shards) =>
    ownersIn(shards).map((shard, slot) => ({
      slot,
      address: primaryOf(shard)?.address,
      shard: shard?.id,
      draining: shard?.draining ?? false
    }))
  )
})

const servers = defineTable({
  name: "servers",
  comment: "The servers of a Valkey or Redis Cluster",
  fields: { ...serverFields, shard: shardFields.id },
  columns: {
    address: "Where clients reach it",
    id: "Its node id",
    shard: { name: "shard_id", comment: "The id of its shard" },
    role: "primary or replica",
    answers: "Whether it answers",
    replicating: "Whether a replica is following its primary",
    draining: "Whether operators drained it",
    keys: { type: "bigint", comment: "How many keys it holds" },
    usedBytes: { type: "bigint", comment: "The memory that it uses" },
    maxBytes: { type: "bigint", comment: "Its maxmemory; NULL without a limit" },
    zone: "Its zone",
    version: "Its version",
    agents: "The live agents beside it",
    detail: "Why it does not answer"
  },
  ...fromShards((shards) =>
    shards.flatMap(({ id, servers }) =>
      servers.map((server) => ({ ...server, shard: id, draining: server.draining ?? false }))
    )
  )
})

const place = { kind: "slot", name: "valkey" }

/** `slots` and `servers` */
export const slotsTables: FeatureTables = {
  tables: [slots, servers],
  ranges: fromShards((shards) =>
    shards.flatMap((shard) =>
      shard.ranges.map(({ first, last }) => ({ ...place, first, last, owner: primaryOf(shard)?.address }))
    )
  ),
  routing: (key) => {
    const { slot } = keySlot(key)
    return fromShards((shards) => [{ ...place, number: slot, owner: primaryOf(ownersIn(shards)[slot])?.address }])
  }
}
