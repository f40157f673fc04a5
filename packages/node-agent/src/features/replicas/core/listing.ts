/** The agents' list has a listing for each name: the group that has the name now, and the deletions that nodes have yet to obey. */
import { Schema } from "effect"

const Names = Schema.Array(Schema.String)

const ListedGroup = Schema.Struct({
  id: Schema.String,
  replicas: Schema.Natural,
  profile: Schema.String,
  /** Its source and first node, until a majority of the wanted voters is first confirmed. */
  founding: Schema.optional(
    Schema.Struct({ source: Schema.Literals(["empty", "backup"]), node: Schema.String })
  ),
  /** The ids that recoveries have voided, and the nodes that had replicas then. A deletion must reach those too. */
  earlier: Schema.optional(Schema.Struct({ ids: Names, nodes: Names }))
})
export type ListedGroup = typeof ListedGroup.Type

const Deletion = Schema.Struct({
  ids: Names,
  /** The nodes that may still have a replica. */
  nodes: Names,
  /** The nodes of the voters. Until a majority of them has obeyed, the rest could still serve. */
  voters: Names,
  /** No operator has asked for it: a founding was given up. A list may be out of date, so this spares a replica that has been ready. */
  isAbandoned: Schema.optional(Schema.Boolean)
})
export type Deletion = typeof Deletion.Type

export const Listing = Schema.Struct({
  group: Schema.optional(ListedGroup),
  deletions: Schema.optional(Schema.Array(Deletion))
})
export type Listing = typeof Listing.Type

/** The ids whose replicas must go. An id is never used again, so this stays true whoever says it. */
export const DeletedIds = Schema.Struct({ deleted: Names, abandoned: Names })
export type DeletedIds = typeof DeletedIds.Type

export const deletedIdsOf = (deletions: ReadonlyArray<Deletion>): DeletedIds => ({
  deleted: deletions.flatMap(({ ids, isAbandoned }) => (isAbandoned === true ? [] : ids)),
  abandoned: deletions.flatMap(({ ids, isAbandoned }) => (isAbandoned === true ? ids : []))
})

interface Held {
  readonly spec?: { readonly id: string } | undefined
  readonly record?: { readonly wanted?: number | undefined } | undefined
}

export const isDeleted = ({ record, spec }: Held, { abandoned, deleted }: DeletedIds): boolean =>
  spec !== undefined &&
  (deleted.includes(spec.id) || (abandoned.includes(spec.id) && record?.wanted === undefined))

export const union = (...lists: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<string> =>
  [...new Set(lists.flat())].toSorted()

/** A replica of a still earlier id waits for an operator, unless its node responds during the deletion. */
const earlierIdsMax = 16

/** The group under a new id. `nodes` may have replicas of the old one. */
export const withId = (group: ListedGroup, id: string, nodes: ReadonlyArray<string>): ListedGroup => ({
  ...group,
  id,
  earlier: {
    ids: [...(group.earlier?.ids ?? []).filter((one) => one !== id), group.id].slice(-earlierIdsMax),
    nodes: union(group.earlier?.nodes ?? [], nodes)
  }
})

/** The listing without its group, whose replicas must go. */
export const withDeletion = ({ deletions = [] }: Listing, deletion: Deletion): Listing => ({
  deletions: [...deletions, deletion]
})

/** A name is a DNS label, so that it fits into paths, flags and host names. */
export const isGroupName = (name: string): boolean => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(name)
