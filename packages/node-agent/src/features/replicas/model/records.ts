/**
 * What a node stores about its replicas. Agents of different releases read these records, so add only optional fields.
 * `core/lifecycle/codec.ts` reads and writes the flags of a replica's lifecycle.
 */
import { Schema } from "effect"

import { MoveCause } from "./responses.ts"

export const Text = Schema.optional(Schema.String)

export const Names = Schema.Array(Schema.String)

export const Flag = Schema.optional(Schema.Boolean)

export const named = { group: Schema.String, name: Schema.String }

export const intentFields = {
  name: Schema.String,
  replaces: Text,
  cause: MoveCause,
  stage: Schema.Literals(["prepared", "learner", "caughtUp", "voter"])
}

export const ReplicaSpec = Schema.Struct({ id: Schema.String, profile: Schema.String, isRebuilt: Flag })

/** One link in the chain of a group's confirmed memberships. */
export const GroupIdentity = Schema.Struct({
  id: Schema.String,
  /** These two order the ids of one name: the fencing token and the clock of the coordinator that made the id. */
  token: Schema.Finite,
  serial: Schema.Finite,
  /** Rises with each link. */
  epoch: Schema.Finite,
  voters: Names,
  /** The voters, and our learners. */
  members: Names,
  /** The peer addresses of all members. */
  addresses: Names,
  /** The latest members that the chain has lost, each with the last link that had it. */
  removed: Schema.Array(Schema.Struct({ name: Schema.String, lastEpoch: Schema.Finite })),
  /** The replicas that an operator has given up, until they are deleted. */
  discarded: Names,
  /** An operator has begun this chain, so the replicas of earlier ones must stop. */
  isRecovered: Flag
})
export type GroupIdentity = typeof GroupIdentity.Type

/**
 * The settings that a group's hosts enforce. The registry and the records keep them whole, so a new one needs only a
 * field here.
 */
export const Tenancy = Schema.Struct({
  /** The hash of the CA file that its client ports trust beside the platform's. */
  clientCa: Text,
  maxBytes: Schema.optional(Schema.Finite),
  /** It has outgrown `maxBytes` on an engine without a quota, so its replicas stay stopped. */
  isSuspended: Flag
})
export type Tenancy = typeof Tenancy.Type

/** A node's copy of its group's settings; `core/groupSettings.ts` reads and writes it. */
export const settingsFields = {
  /** The number of replicas, once a group of the registry is ready. It lets clients in, and restores a lost registry. */
  wanted: Schema.optional(Schema.Natural),
  port: Schema.optional(Schema.Natural),
  revision: Schema.optional(Schema.Natural),
  tenancy: Schema.optional(Tenancy)
}

/** What the coordinator tells a node about one replica. */
const assignedFields = {
  ...named,
  /** The latest identity of the replica's group, whether the replica belongs to it or not. */
  identity: Schema.optional(GroupIdentity),
  /** The last link to which the replica belonged. */
  joined: Schema.optional(Schema.Struct({ id: Schema.String, epoch: Schema.Finite })),
  isDoubtful: Flag,
  ...settingsFields
}

export const Assignment = Schema.Struct({ ...assignedFields, hasEnded: Flag })
export type Assignment = typeof Assignment.Type

const MembershipRecord = Schema.Struct({
  ...assignedFields,
  /**
   * What the replica itself last said: its voters, its members' peer addresses, and the last term in which it had a
   * leader.
   */
  voters: Schema.optional(Names),
  addresses: Schema.optional(Names),
  term: Schema.optional(Schema.Finite),
  /** Its voters have changed in a way that no ordinary change explains. */
  hasJumped: Flag,
  /** A recovery has taken its data. */
  wasSource: Flag
})
export type MembershipRecord = typeof MembershipRecord.Type

/**
 * The first replica of a recovery or restore, until its node learns whether the registry has committed its id. It is
 * then stored as a record, or removed.
 */
const PendingCopy = Schema.Struct({
  ...assignedFields,
  id: Schema.String,
  survivor: Text,
  voids: Names,
  isBuilt: Flag
})
export type PendingCopy = typeof PendingCopy.Type

/** What a node keeps on disk about its replicas, and reports. */
export const Records = Schema.Struct({
  intents: Schema.Array(Schema.Struct({ group: Schema.String, ...intentFields })),
  /**
   * Replicas that were stopped or cancelled, and may be destroyed. `mayRun`: its move was cancelled, and its host has
   * not been told to stop it.
   */
  retired: Schema.Array(Schema.Struct({ ...named, mayRun: Flag })),
  /** For each group, the last learner that this agent added. */
  admitted: Schema.Array(Schema.Struct({ ...named, peerAddress: Schema.String })),
  /**
   * The nodes of the members of its groups. Membership forgets a dead node, and its members would then count as
   * foreign.
   */
  knownNodes: Schema.optional(Names),
  /** One for each replica. Absent in the report of an agent that keeps none, such as one without keys. */
  records: Schema.optional(Schema.Array(MembershipRecord)),
  copies: Schema.optional(Schema.Array(PendingCopy)),
  /**
   * The replicas that are stopped until the restore with this id has ended. Absent in the report of a node that cannot
   * do that.
   */
  held: Schema.optional(Schema.Array(Schema.Struct({ ...named, id: Schema.String })))
})
export type Records = typeof Records.Type

/** Their values may be secrets, so they go only into the order to start and into the store. */
export const CopiedFlags = Schema.optional(
  Schema.Array(
    Schema.Struct({
      name: Schema.String,
      argument: Schema.String,
      kind: Schema.Literals(["basic", "vital", "other"]),
      isForVoters: Schema.Boolean
    })
  )
)

/** What a new replica lacks of its group's settings, by name. */
export const ReplicaSettings = Schema.Struct({
  /** The flags with which it did not start. */
  refused: Schema.Array(Schema.Struct({ name: Schema.String, isVital: Schema.Boolean })),
  listeners: Names,
  /** No voter showed its command line. */
  isUnread: Flag
})
export type ReplicaSettings = typeof ReplicaSettings.Type

/** What a node keeps about the start of a new replica, and never reports. */
export const StartRecord = Schema.Struct({ ...named, ...ReplicaSettings.fields, flags: CopiedFlags })
export type StartRecord = typeof StartRecord.Type
