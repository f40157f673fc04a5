/** What the API answers about nodes that are drained and moves that are paused. */
import { Schema } from "effect"

/** Work that sits on a node. */
const Workload = Schema.Struct({
  /** `leadership`: of the agents; `group`: of an engine's group. Other features may add kinds. */
  kind: Schema.Union([Schema.Literals(["leadership", "group", "slots", "shards"]), Schema.String]),
  /** Its name; how many slots; how many shards of which name. */
  name: Schema.String,
  /** How many slots or shards; absent for what is one, and for slots that cannot be counted now. */
  count: Schema.optional(Schema.Natural),
  /**
   * Why it stays although the node is draining, and what to do. Once only such workloads are left, `drain --wait` fails
   * with this sentence.
   */
  stays: Schema.optional(Schema.String),
  /** An obstacle that may pass, such as a failover. `drain --wait` shows it, and fails after 20 s without any change. */
  waitsFor: Schema.optional(Schema.String)
})
/** Work that sits on a node. */
export type Workload = typeof Workload.Type

/** Whether a node is drained, and what is still there. */
export const NodeDrainReport = Schema.Struct({
  schema: Schema.Literal("node-drain/v1"),
  /** The node that answers. */
  node: Schema.String,
  asOf: Schema.String,
  member: Schema.String,
  /** Operators decided that it drains, which holds until they undrain it. */
  decided: Schema.Boolean,
  /** It drains, as it says itself; for a while also before it stops. */
  draining: Schema.Boolean,
  holds: Schema.Array(Workload),
  /** How long it takes until the node is empty, at the pace so far; absent until something has left. */
  etaMs: Schema.optional(Schema.Finite),
  /** Why a drain would be refused, and what to do. */
  refusal: Schema.optional(Schema.String),
  /** Why a drain would be refused unless it is forced: no other node can take some work. */
  needsForce: Schema.optional(Schema.String),
  /** After an undrain: the names whose drains it took back; empty if the node was not drained. */
  undrained: Schema.optional(Schema.Array(Schema.String)),
  /** What a drain leads to in a Valkey Cluster, one sentence each. */
  notes: Schema.optional(Schema.Array(Schema.String))
})
export type NodeDrainReport = typeof NodeDrainReport.Type

/** What operators decided about the cluster and have not taken back. */
export const OverridesReport = Schema.Struct({
  schema: Schema.Literal("steering/v1"),
  node: Schema.String,
  asOf: Schema.String,
  /** Rises with each decision that changes something. */
  version: Schema.Natural,
  drained: Schema.Array(Schema.String),
  pins: Schema.Array(Schema.Struct({ space: Schema.String, shard: Schema.Int, node: Schema.String })),
  /** Until then nothing moves by itself; absent when nothing is paused. */
  pausedUntil: Schema.optional(Schema.String),
  /** The latest decisions in words, newest last. */
  record: Schema.Array(
    Schema.Struct({
      at: Schema.String,
      decision: Schema.String,
      /** Its parts, as far as it has them. */
      action: Schema.String,
      node: Schema.optional(Schema.String),
      who: Schema.optional(Schema.String),
      reason: Schema.optional(Schema.String)
    })
  )
})
export type OverridesReport = typeof OverridesReport.Type

/** The version of operators' decisions at each agent. */
export const VersionsReport = Schema.Struct({
  schema: Schema.Literal("steering-versions/v1"),
  node: Schema.String,
  asOf: Schema.String,
  /** The newest version. */
  version: Schema.Natural,
  agents: Schema.Array(
    Schema.Struct({
      node: Schema.String,
      version: Schema.optional(Schema.Natural),
      /** Why the version is not known. */
      detail: Schema.optional(Schema.String)
    })
  )
})
export type VersionsReport = typeof VersionsReport.Type

/** Why these workloads do not leave, each reason once. */
export const reasonsIn = (holds: ReadonlyArray<Workload>): ReadonlyArray<string> => [
  ...new Set(holds.flatMap(({ stays, waitsFor }) => stays ?? waitsFor ?? []))
]
