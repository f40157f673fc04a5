/** What the API answers about the whole store; see `responses.ts` for the conventions. */
import { Schema } from "effect"

import { LeaderChange } from "./history/LeaderChange.ts"

/** One replica of a group. */
export const StoreReplica = Schema.Struct({
  id: Schema.String,
  /** The engine's replication address; empty where it gives none. */
  address: Schema.String,
  role: Schema.Literals(["leader", "voter", "nonVoter"]),
  /** Absent when nobody could tell. */
  answers: Schema.optional(Schema.Boolean),
  /** Why it does not answer. */
  detail: Schema.optional(Schema.String),
  /** Living agents beside it. */
  agents: Schema.Array(Schema.String),
  /** Expected time of a write with this replica as leader. */
  writeMs: Schema.optional(Schema.Finite),
  version: Schema.optional(Schema.String),
  /** True when its node drains. */
  draining: Schema.optional(Schema.Boolean),
  /** The last log entry that it has applied, where the engine tells. */
  position: Schema.optional(Schema.Finite),
  /** Log entries behind the leader; the agents look within a second or so of each other. */
  lag: Schema.optional(Schema.Finite)
})
/** One replica of a group. */
export type StoreReplica = typeof StoreReplica.Type

/** One server of a Valkey Cluster. What it says about itself is absent when it does not answer. */
const ValkeyServerReport = Schema.Struct({
  /** Its node id. */
  id: Schema.String,
  address: Schema.String,
  role: Schema.Literals(["primary", "replica"]),
  answers: Schema.Boolean,
  /** Why it does not answer, or what it refused. */
  detail: Schema.optional(Schema.String),
  /** Whether a replica follows its primary now. */
  replicating: Schema.optional(Schema.Boolean),
  keys: Schema.optional(Schema.Finite),
  usedBytes: Schema.optional(Schema.Finite),
  /** `maxmemory`; absent without a limit. */
  maxBytes: Schema.optional(Schema.Finite),
  /** Its `availability-zone`, or else the zone of its agent. */
  zone: Schema.optional(Schema.String),
  version: Schema.optional(Schema.String),
  /** Living agents whose `backend.url` leads to it. */
  agents: Schema.Array(Schema.String),
  /** True when operators drained it. */
  draining: Schema.optional(Schema.Boolean)
})
/** One server of a Valkey Cluster. */
export type ValkeyServerReport = typeof ValkeyServerReport.Type

/** A primary of a Valkey Cluster with its replicas. */
const ValkeyShardReport = Schema.Struct({
  id: Schema.String,
  /** How many slots it owns, and which. */
  slots: Schema.Natural,
  ranges: Schema.Array(Schema.Struct({ first: Schema.Natural, last: Schema.Natural })),
  /** True when a drain empties it. */
  draining: Schema.optional(Schema.Boolean),
  /** The primary first. */
  servers: Schema.Array(ValkeyServerReport)
})
/** A primary of a Valkey Cluster with its replicas. */
export type ValkeyShardReport = typeof ValkeyShardReport.Type

/** The store as all agents together see it, the same at every node. */
export const StoreReport = Schema.Struct({
  schema: Schema.Literal("store/v1"),
  /** The node that answers. */
  node: Schema.String,
  /** When the agents looked; the earliest of them. */
  asOf: Schema.String,
  groups: Schema.Array(
    Schema.Struct({
      group: Schema.String,
      leader: Schema.optional(Schema.String),
      term: Schema.optional(Schema.Finite),
      /** Voters that answer, and how many the group needs. */
      alive: Schema.Natural,
      needed: Schema.Natural,
      replicas: Schema.Array(StoreReplica)
    })
  ),
  /** The Valkey Cluster, as the answering agent sees it; problems and notes are those of `status`. */
  valkey: Schema.optional(
    Schema.Struct({
      shards: Schema.Array(ValkeyShardReport),
      problems: Schema.Array(Schema.String),
      notes: Schema.Array(Schema.String)
    })
  )
})
/** The store as all agents together see it. */
export type StoreReport = typeof StoreReport.Type

/** Who led before, and why that changed, as all agents together know it. */
export const HistoryReport = Schema.Struct({
  schema: Schema.Literal("history/v1"),
  /** The node that answers. */
  node: Schema.String,
  /** Oldest first. */
  changes: Schema.Array(Schema.Struct({ at: Schema.String, ...LeaderChange.fields }))
})
/** Who led before, and why that changed. */
export type HistoryReport = typeof HistoryReport.Type
