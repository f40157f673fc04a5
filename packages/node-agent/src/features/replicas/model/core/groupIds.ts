/** Changes a group's entry in the agents' list, and finds the replicas that its deletions apply to. */
import type { DeletedIds, GroupSpec, RegistryEntry, Tombstone } from "../RegistryEntry.ts"

export const deletedIdsOf = (deletions: ReadonlyArray<Tombstone>): DeletedIds => ({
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

export const isVoided = ({ spec }: Held, group: GroupSpec | undefined): boolean =>
  spec !== undefined && group?.voided?.includes(spec.id) === true

export const union = (...lists: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<string> =>
  [...new Set(lists.flat())].toSorted()

/** A replica of a still earlier id waits for an operator, unless its node responds during the deletion. */
const earlierIdsMax = 16

/** The group under a new id. `nodes` may have replicas of the old one. */
export const withId = (group: GroupSpec, id: string, nodes: ReadonlyArray<string>): GroupSpec => ({
  ...group,
  id,
  earlier: {
    ids: [...(group.earlier?.ids ?? []).filter((one) => one !== id), group.id].slice(-earlierIdsMax),
    nodes: union(group.earlier?.nodes ?? [], nodes)
  }
})

/** The listing without its group, whose replicas must go. */
export const withTombstone = ({ deletions = [] }: RegistryEntry, tombstone: Tombstone): RegistryEntry => ({
  deletions: [...deletions, tombstone]
})

/** A name is a DNS label, so that it fits into paths, flags and host names. */
export const isGroupName = (name: string): boolean => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(name)

/** Fewer voters survive no failure. */
export const isValidCount = (replicas: number) =>
  Number.isInteger(replicas) && replicas >= 3 && replicas <= 15
