/** These calls create, show, resize and delete the groups of the agents' list. Agents of different releases exchange them, so add only optional fields. */
import { PeerCall } from "@coterie/membership"
import { Schema } from "effect"

import { LeaderUnavailable, MutationRefused, NotThere } from "../../../api/problems.ts"
import { GroupChangeRefused } from "../api.ts"
import { Identity, Spec } from "../messages.ts"
import { GroupChange, GroupRecord } from "../responses.ts"

const Text = Schema.optional(Schema.String)
const group = Schema.String

/** Tells a node to start a group's first replica, under a new identity. */
const FoundingOrder = Schema.Struct({
  token: Schema.Finite,
  group,
  name: Schema.String,
  spec: Spec,
  identity: Identity,
  /** For a recovery: the replica whose data it takes, and the number of replicas, because the group serves at once. */
  survivor: Text,
  wanted: Schema.optional(Schema.Natural)
})
export type FoundingOrder = typeof FoundingOrder.Type

/** Replies with the host's warnings. The caller sets the timeout, by `replicas.giveUpAfter`. */
export const foundCall = PeerCall.make({
  name: "replicas.found",
  request: FoundingOrder,
  reply: Schema.Array(Schema.String),
  error: Schema.String,
  isSlow: true
})

export const lastEntryCall = PeerCall.make({
  name: "replicas.last-entry",
  request: Schema.Struct({ group, name: Schema.String }),
  reply: Schema.NullOr(Schema.Struct({ term: Schema.Finite, index: Schema.Finite })),
  timeout: "10 seconds",
  isSlow: true
})

const limits = {
  error: Schema.Union([GroupChangeRefused, LeaderUnavailable, MutationRefused, NotThere]),
  timeout: "45 seconds",
  isSlow: true
} as const

const CreateRequest = Schema.Struct({
  group,
  replicas: Schema.Finite,
  profile: Schema.String,
  /** The node that has a backup to begin with. It carries the order out itself. */
  backupAt: Text,
  dryRun: Schema.optional(Schema.Boolean),
  by: Schema.String
})
export type CreateRequest = typeof CreateRequest.Type

export const createCall = PeerCall.make({
  name: "replicas.create",
  request: CreateRequest,
  reply: Schema.Struct({ ...GroupChange.fields, order: Schema.optional(FoundingOrder) }),
  ...limits
})

/** The node with the backup says how its founding has ended. */
export const restoredCall = PeerCall.make({
  name: "replicas.restored",
  request: Schema.Struct({ group, id: Schema.String, hasFailed: Schema.Boolean }),
  ...limits
})

export const resizeCall = PeerCall.make({
  name: "replicas.resize",
  request: Schema.Struct({ group, replicas: Schema.Finite, by: Schema.String }),
  reply: GroupChange,
  ...limits
})

const DeleteRequest = Schema.Struct({
  group,
  id: Text,
  dryRun: Schema.optional(Schema.Boolean),
  by: Schema.String
})
export type DeleteRequest = typeof DeleteRequest.Type

export const deleteCall = PeerCall.make({
  name: "replicas.delete",
  request: DeleteRequest,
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
