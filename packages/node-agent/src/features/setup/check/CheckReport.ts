/** What `coterie check --json` prints. */
import { Schema, Struct } from "effect"

import { StoreReplica } from "../../groups/responses.ts"
import { BalanceReport } from "../../rebalancer/responses.ts"
import { ValkeyShardReport } from "../../slots/responses.ts"

const Replica = Schema.Struct({
  ...Struct.pick(StoreReplica.fields, ["id", "address", "role", "answers", "version", "position", "lag"]),
  /** The round trip from this machine. */
  fromHereMs: Schema.optional(Schema.Finite),
  /** Bounds of the time that a quorum would take to answer it as the leader; absent if unknown. */
  writeMs: Schema.optional(Schema.Struct({ least: Schema.Finite, most: Schema.Finite }))
})

const Gain = Schema.Union([
  Schema.Struct({ verdict: Schema.Literal("betterLeader"), leader: Schema.String, savesMs: Schema.Finite }),
  Schema.Struct({ verdict: Schema.Literals(["wellPlaced", "unknown"]) })
])

/** An engine as one look from this machine shows it. */
export const CheckReport = Schema.Struct({
  schema: Schema.Literal("check/v1"),
  engine: Schema.Literals(["rqlite", "etcd", "nats", "valkey"]),
  url: Schema.String,
  status: Schema.Literals(["ok", "degraded"]),
  problems: Schema.Array(Schema.String),
  notes: Schema.Array(Schema.String),
  /** What could not be measured from here, and why. */
  unmeasured: Schema.Array(Schema.String),
  /** Of rqlite, etcd and NATS. */
  groups: Schema.Array(
    Schema.Struct({
      group: Schema.String,
      leader: Schema.optional(Schema.String),
      term: Schema.optional(Schema.Finite),
      replicas: Schema.Array(Replica),
      gain: Gain
    })
  ),
  /** Of Valkey and Redis. */
  shards: Schema.Array(ValkeyShardReport),
  plan: Schema.optional(
    Schema.Struct(Struct.pick(BalanceReport.fields, ["balance", "moves", "hot", "obstacle"]))
  )
})
/** An engine as one look from this machine shows it. */
export type CheckReport = typeof CheckReport.Type

/** The part of a report that depends on the kind of engine. */
export type Findings = Omit<CheckReport, "engine" | "schema" | "status" | "url">
