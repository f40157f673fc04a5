/** These schemas describe the API's responses about the engine. `api/responses.ts` has the conventions. */
import { EngineMember, Finding } from "@coterie/election"
import { PlacementDecision } from "@coterie/locality"
import { Schema } from "effect"

import { missing } from "../../api/responses.ts"
import { DomainLoss, replicaFields } from "../../engines/responses.ts"
import { leaderAddress } from "../../runtime/election/responses.ts"
import { LeaderChange } from "./history/LeaderChange.ts"

/** One replica of a group. */
export const StoreReplica = Schema.Struct({
  ...replicaFields,
  /** Why it does not answer. */
  detail: Schema.optional(Schema.String),
  /** Living agents beside it. */
  agents: Schema.Array(Schema.String),
  /** Expected time of a write with this replica as leader. */
  writeMs: Schema.optional(Schema.Finite),
  /** True when its node drains. */
  draining: Schema.optional(Schema.Boolean),
  /** With `reads.enabled`: it has every write that was acknowledged this long ago. Absent if unknown. */
  stalenessMs: Schema.optional(Schema.Finite)
})
export type StoreReplica = typeof StoreReplica.Type

/** The engine's replicas, combined from all agents' observations. Every node gives the same report. */
export const StoreReport = Schema.Struct({
  schema: Schema.Literal("store/v1"),
  /** The node that answers. */
  node: Schema.String,
  /** Time of the oldest observation. */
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
  /** The members of every engine. */
  members: Schema.optional(Schema.Array(EngineMember)),
  /** The groups of an engine that promotes replicas instead of electing a leader; absent if there are none. */
  replication: Schema.optional(
    Schema.Array(
      Schema.Struct({
        group: Schema.String,
        primary: Schema.optional(Schema.String),
        replicas: Schema.Array(Schema.String)
      })
    )
  ),
  /** What the loss of each host and zone would do, engine by engine. */
  losses: Schema.optional(Schema.Array(DomainLoss)),
  /** As in `status`. */
  findings: Schema.optional(Schema.Array(Finding))
})
export type StoreReport = typeof StoreReport.Type

/** Who led before, and why that changed, as all agents together know it. */
export const HistoryReport = Schema.Struct({
  schema: Schema.Literal("history/v1"),
  /** The node that answers. */
  node: Schema.String,
  /** Oldest first. */
  changes: Schema.Array(Schema.Struct({ at: Schema.String, ...LeaderChange.fields }))
})
export type HistoryReport = typeof HistoryReport.Type

/** Who leads a group of the engine after a transfer was asked for. */
export const GroupTransferReport = Schema.Struct({
  schema: Schema.Literal("group-transfer/v1"),
  node: Schema.String,
  group: Schema.String,
  to: Schema.String,
  /** `unknown`: no new leader was seen before the engine's deadline. */
  outcome: Schema.Literals(["moved", "movedElsewhere", "unchanged", "unknown"]),
  leader: Schema.optional(Schema.String),
  term: Schema.optional(Schema.Finite),
  /** The agents pin the leader there until the next manual transfer. */
  stays: Schema.optional(Schema.Boolean),
  /** The replica whose pin this transfer has removed or replaced. */
  unpinned: Schema.optional(Schema.String),
  /** Who takes over again, as the agents prefer that place, and how soon at the earliest. */
  next: Schema.optional(Schema.Struct({ leader: Schema.String, inMs: Schema.Finite })),
  /** What else the operator should know. */
  note: Schema.optional(Schema.String)
})
export type GroupTransferReport = typeof GroupTransferReport.Type

/** A failover: `to` takes the group over from its primary. */
const Failover = Schema.Struct({ group: Schema.String, from: Schema.String, to: Schema.String })

/** The groups that a member has handed to replicas; in a dry run, those that it would. */
export const StepDownReport = Schema.Struct({
  schema: Schema.Literal("step-down/v1"),
  node: Schema.String,
  moved: Schema.Array(Failover),
  /** What a dry run could not check, with the right that it takes; one sentence each. */
  unchecked: Schema.optional(Schema.Array(Schema.String))
})
export type StepDownReport = typeof StepDownReport.Type

/** Where primaries sit, and why. */
export const PrimariesReport = Schema.Struct({
  schema: Schema.Literal("primaries/v1"),
  /** The node that explains: the agents' leader, if it answers. */
  node: Schema.String,
  /** Its `primaries.mode`. */
  mode: Schema.String,
  /** The failovers that would place the primaries better, in their order. */
  wanted: Schema.Array(Schema.Struct({ ...Failover.fields, reason: Schema.String })),
  /** Why the first of them does not start now. */
  waitsFor: Schema.optional(Schema.String),
  groups: Schema.Array(
    Schema.Struct({
      group: Schema.String,
      leader: Schema.String,
      /** The replicas that could take over now. */
      promotable: Schema.Array(Schema.String),
      /** About the primary, then about each replica. */
      sentences: Schema.Array(Schema.String)
    })
  )
})
export type PrimariesReport = typeof PrimariesReport.Type

/** A replica of a group. */
const ReplicaReport = Schema.Struct({
  id: Schema.String,
  address: Schema.String,
  /** Round trip from the leader, when this agent sits beside it and measured lately. */
  rttMs: Schema.optional(Schema.Finite)
})

/** One group of the engine as the engine node beside an agent reports it. */
export const GroupReport = Schema.Struct({
  group: Schema.String,
  /** The replica beside the node that answers. */
  self: Schema.optional(Schema.String),
  leader: Schema.optional(Schema.String),
  ...leaderAddress,
  term: Schema.optional(Schema.Finite),
  electing: Schema.Boolean,
  voters: Schema.Array(ReplicaReport),
  nonVoters: Schema.Array(ReplicaReport),
  /** True when fewer voters answer than the group needs. */
  quorumLost: Schema.optional(Schema.Boolean),
  /** The newest decision about the group's leader; after a change of leaders, what holds until the next one. */
  decision: Schema.optional(PlacementDecision),
  /** The node whose agent reports this: the agent beside the leader, if reachable. */
  node: Schema.optional(Schema.String),
  /** Why the group could not be read; nothing else is known then. */
  error: Schema.optional(Schema.String)
})
export type GroupReport = typeof GroupReport.Type

/** Every group of the engine. */
export const GroupsReport = Schema.Struct({
  schema: Schema.Literal("groups/v1"),
  node: Schema.String,
  asOf: Schema.String,
  /** Absent when the agent manages no engine. */
  engine: Schema.optional(Schema.String),
  groups: Schema.Array(GroupReport),
  /** Why the groups could not be listed. */
  error: Schema.optional(Schema.String),
  /** What is wrong with the groups, as in `status`. */
  problems: Schema.optional(Schema.Array(Schema.String)),
  missing
})
export type GroupsReport = typeof GroupsReport.Type
