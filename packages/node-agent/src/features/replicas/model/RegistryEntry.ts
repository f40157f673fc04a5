/**
 * The registry has one entry for each name. It holds the group that has the name now, and the deletions that some nodes
 * have not carried out yet.
 */
import { Schema } from "effect"

import { Names, Tenancy, Text } from "./records.ts"

const GroupSpec = Schema.Struct({
  id: Schema.String,
  replicas: Schema.Natural,
  /** Counts the changes of its settings, so that the nodes can show one that the registry has lost. */
  revision: Schema.optional(Schema.Natural),
  profile: Schema.String,
  /** If a stored registry lacks it, the nodes' records put it back. */
  port: Schema.optional(Schema.Natural),
  tenancy: Schema.optional(Tenancy),
  /** Its source and first node, until a majority of the wanted voters is first confirmed. */
  founding: Schema.optional(Schema.Struct({ source: Schema.Literals(["empty", "backup"]), node: Schema.String })),
  /** Its former ids, and the nodes that had replicas then. A deletion must reach those too. */
  earlier: Schema.optional(Schema.Struct({ ids: Names, nodes: Names })),
  /** Written only by earlier releases: see `settleEarlierRecovery`. */
  isRecovering: Schema.optional(Schema.Boolean),
  /**
   * The ids that a successful recovery has left behind. The recovered replicas know that too, but their nodes may be
   * down.
   */
  voided: Schema.optional(Names),
  /**
   * The replica whose data the latest recovery took. After a restore, the name and the hashes of its backup, one a
   * line.
   */
  source: Text
})
export type GroupSpec = typeof GroupSpec.Type

const Tombstone = Schema.Struct({
  ids: Names,
  /** The nodes that may still have a replica. */
  nodes: Names,
  /** The nodes of the voters. Until a majority of them has obeyed, the rest could still serve. */
  voters: Names,
  /** The port at which those nodes may still serve it. */
  port: Schema.optional(Schema.Natural),
  /**
   * No operator has asked for it: a founding was given up. The registry may be out of date, so this spares a replica
   * that has been ready.
   */
  isAbandoned: Schema.optional(Schema.Boolean)
})
export type Tombstone = typeof Tombstone.Type

export const RegistryEntry = Schema.Struct({
  group: Schema.optional(GroupSpec),
  deletions: Schema.optional(Schema.Array(Tombstone))
})
export type RegistryEntry = typeof RegistryEntry.Type

/** The ids that are no longer those of a group. An id is never used again, so this stays true for good. */
export const EndedIds = Schema.Struct({ deleted: Names, abandoned: Names, voided: Schema.optional(Names) })
export type EndedIds = typeof EndedIds.Type
