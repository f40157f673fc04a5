/** Says what has become of the id that a host keeps with a replica's data, and changes a group's id in the registry. */
import type { EndedIds, GroupSpec, RegistryEntry, Tombstone } from "../RegistryEntry.ts"

export const deletedIdsOf = (deletions: ReadonlyArray<Tombstone>): EndedIds => ({
  deleted: deletions.flatMap(({ ids, isAbandoned }) => (isAbandoned === true ? [] : ids)),
  abandoned: deletions.flatMap(({ ids, isAbandoned }) => (isAbandoned === true ? ids : []))
})

interface Held {
  readonly spec?: { readonly id: string } | undefined
  readonly record?: { readonly wanted?: number | undefined } | undefined
}

/** A node gets the number of replicas only once the group is ready. */
export const hasBeenReady = ({ record }: Held): boolean => record?.wanted !== undefined

/** Whether a tombstone applies to the replica. */
export const isDeleted = (replica: Held, { abandoned, deleted }: EndedIds): boolean =>
  deleted.includes(replica.spec?.id ?? "") || (abandoned.includes(replica.spec?.id ?? "") && !hasBeenReady(replica))

/** By id, how it has ended. */
export type Ends = ReadonlyMap<string, keyof EndedIds>

/** An abandoned creation may turn out to have been ready, so it ends no replica. */
export const endOf = ({ spec }: Held, ends: Ends | undefined): "deleted" | "voided" | undefined => {
  const end = ends?.get(spec?.id ?? "")
  return end === "abandoned" ? undefined : end
}

/** Whether the registry names another id than that of the replica. */
export const isOutsider = ({ spec }: Held, group: GroupSpec | undefined): boolean =>
  spec !== undefined && group !== undefined && spec.id !== group.id

export const union = (...lists: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<string> =>
  [...new Set(lists.flat())].toSorted()

/** A replica of a still earlier id waits for an operator, unless its node responds during the deletion. */
const earlierIdsMax = 16

/** The group under a new id. `nodes` may have replicas of the old one. */
export const withId = (group: GroupSpec, id: string, nodes: ReadonlyArray<string>): GroupSpec => {
  const ids = [...(group.earlier?.ids ?? []).filter((one) => one !== id), group.id].slice(-earlierIdsMax)
  const earlier = { ids, nodes: union(group.earlier?.nodes ?? [], nodes) }
  return { ...group, id, earlier, voided: ids, founding: undefined, isRecovering: undefined }
}

/** The entry without its group, whose replicas must go. */
export const withTombstone = ({ deletions = [] }: RegistryEntry, tombstone: Tombstone): RegistryEntry => ({
  deletions: [...deletions, tombstone]
})

/** A name is a DNS label, so that it fits into paths, flags and host names. */
export const isGroupName = (name: string): boolean => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(name)

/** Fewer voters survive no failure. */
export const isValidCount = (replicas: number) => Number.isInteger(replicas) && replicas >= 3 && replicas <= 15
