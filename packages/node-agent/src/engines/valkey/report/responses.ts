/** The servers of a Valkey Cluster in the shapes of the API. */
import { Schema } from "effect"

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
export const ValkeyShardReport = Schema.Struct({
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

/** The Valkey Cluster, as the answering agent sees it; problems and notes are those of `status`. */
export const ValkeyReport = Schema.Struct({
  shards: Schema.Array(ValkeyShardReport),
  problems: Schema.Array(Schema.String),
  notes: Schema.Array(Schema.String)
})
