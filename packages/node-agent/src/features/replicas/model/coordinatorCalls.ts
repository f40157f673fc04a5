/**
 * Any agent makes these calls to the coordinator. Agents of different releases exchange them, so add only optional
 * fields.
 */
import { Finding } from "@coterie/election"
import { PeerCall } from "@coterie/membership"
import { Schema } from "effect"

import { LeaderUnavailable, MutationRefused, NotThere } from "../../../api/problems.ts"
import { NodeDrainReport } from "../../drain/responses.ts"
import { GroupChangeRefused, PlacementRefused } from "./errors.ts"
import { BootstrapCommand, RestoreSource } from "./nodeCalls.ts"
import { Flag, Names, Tenancy, Text } from "./records.ts"
import { GroupChange, GroupRecord, Overview, Places, ReplicasSummary } from "./responses.ts"

const group = Schema.String

const limits = {
  error: Schema.Union([GroupChangeRefused, LeaderUnavailable, MutationRefused, NotThere]),
  timeout: "45 seconds",
  isSlow: true
} as const

const CreateRequest = Schema.Struct({
  group,
  replicas: Schema.Finite,
  profile: Schema.String,
  port: Schema.optional(Schema.Natural),
  tenancy: Schema.optional(Tenancy),
  /** The node that has a backup to begin with. It carries the order out itself. */
  backupAt: Text,
  dryRun: Flag,
  by: Schema.String
})
export type CreateRequest = typeof CreateRequest.Type

export const createCall = PeerCall.make({
  name: "replicas.create",
  request: CreateRequest,
  reply: Schema.Struct({
    ...GroupChange.fields,
    order: Schema.optional(BootstrapCommand),
    /** The group was there before this request. */
    existed: Schema.optional(Schema.Boolean)
  }),
  ...limits
})

/** The node with the backup says how its founding has ended. */
export const restoredCall = PeerCall.make({
  name: "replicas.restored",
  request: Schema.Struct({ group, id: Schema.String, hasFailed: Schema.Boolean }),
  ...limits
})

const SetRequest = Schema.Struct({
  group,
  replicas: Schema.optional(Schema.Finite),
  port: Schema.optional(Schema.Natural),
  /** Null removes a setting. These must not be `optional`, because JSON would turn an undefined into null. */
  clientCa: Schema.optionalKey(Schema.NullOr(Schema.String)),
  maxBytes: Schema.optionalKey(Schema.NullOr(Schema.Finite)),
  by: Schema.String
})
export type SetRequest = typeof SetRequest.Type

export const resizeCall = PeerCall.make({
  name: "replicas.resize",
  request: SetRequest,
  reply: GroupChange,
  ...limits
})

const DeleteRequest = Schema.Struct({
  group,
  id: Text,
  dryRun: Flag,
  by: Schema.String
})

const PurgingRequest = Schema.Struct({ ...DeleteRequest.fields, purge: Flag })
export type DeleteRequest = typeof PurgingRequest.Type

export const deleteCall = PeerCall.make({
  name: "replicas.delete",
  request: PurgingRequest,
  reply: GroupChange,
  ...limits
})

const RestoreRequest = Schema.Struct({
  ...DeleteRequest.fields,
  /** The node that has the source. */
  node: Schema.String,
  from: RestoreSource,
  again: Flag,
  votersGone: Flag
})
export type RestoreRequest = typeof RestoreRequest.Type

export const restoreCall = PeerCall.make({
  name: "replicas.restore",
  request: RestoreRequest,
  reply: GroupChange,
  ...limits
})

export const showCall = PeerCall.make({
  name: "replicas.show",
  request: group,
  reply: GroupRecord,
  error: Schema.Union([LeaderUnavailable, NotThere]),
  timeout: "2 seconds",
  isSlow: true
})

const queryLimits = { timeout: "2 seconds", isSlow: true, replyBytesMax: 33_554_432 } as const

export const overviewCall = PeerCall.make({
  name: "replicas.overview",
  reply: Overview,
  error: LeaderUnavailable,
  ...queryLimits
})

export const statusCall = PeerCall.make({
  name: "replicas.status",
  reply: Schema.Struct({
    summary: ReplicasSummary,
    findings: Schema.Array(Finding),
    causes: Schema.optional(Schema.Array(Finding))
  }),
  error: LeaderUnavailable,
  ...queryLimits
})

export const whyCall = PeerCall.make({
  name: "replicas.why",
  request: Schema.String,
  reply: Names,
  error: Schema.Union([LeaderUnavailable, NotThere]),
  ...queryLimits
})

export const drainCall = PeerCall.make({
  name: "replicas.drain",
  request: Schema.Struct({ node: Schema.String, drained: Names }),
  reply: NodeDrainReport.fields.holds,
  error: LeaderUnavailable,
  ...queryLimits
})

export const placeCall = PeerCall.make({
  name: "replicas.place",
  request: Schema.Struct({ group: Schema.String, replicas: Schema.Finite }),
  reply: Places,
  error: Schema.Union([LeaderUnavailable, PlacementRefused]),
  ...queryLimits
})

const ReplicaRequest = Schema.Struct({
  ...DeleteRequest.fields,
  action: Schema.Literals(["discard", "recover"]),
  /** A node, or the name of a replica. Without it, `recover` only names a survivor. */
  node: Text,
  /** The replica that a dry run has named. The request concerns no other. */
  replica: Text,
  again: Flag
})
export type ReplicaRequest = typeof ReplicaRequest.Type

export const settleCall = PeerCall.make({
  name: "replicas.settle",
  request: ReplicaRequest,
  reply: GroupChange,
  ...limits
})

const ClearRequest = Schema.Struct({ group, node: Schema.String, dryRun: Flag, by: Schema.String })
export type ClearRequest = typeof ClearRequest.Type

export const clearMarkCall = PeerCall.make({
  name: "replicas.clear-mark",
  request: ClearRequest,
  reply: GroupChange,
  ...limits
})
