/** Changes a group's id in the registry, and checks its name and size. */
import type { GroupSpec, RegistryEntry, Tombstone } from "../RegistryEntry.ts"
import { withVoidedIds } from "./lifecycle/codec.ts"

export const union = (...lists: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<string> =>
  [...new Set(lists.flat())].toSorted()

/** A replica of a still earlier id waits for an operator, unless its node responds during the deletion. */
const earlierIdsMax = 16

/** The group under a new id. `nodes` may have replicas of the old one. */
export const withId = (group: GroupSpec, id: string, nodes: ReadonlyArray<string>): GroupSpec => {
  const ids = [...(group.earlier?.ids ?? []).filter((one) => one !== id), group.id].slice(-earlierIdsMax)
  const earlier = { ids, nodes: union(group.earlier?.nodes ?? [], nodes) }
  return withVoidedIds({ ...group, id, earlier, founding: undefined }, ids)
}

/** The entry without its group, whose replicas must go. */
export const withTombstone = ({ deletions = [] }: RegistryEntry, tombstone: Tombstone): RegistryEntry => ({
  deletions: [...deletions, tombstone]
})

/** Fewer voters survive no failure. */
export const isValidCount = (replicas: number) => Number.isInteger(replicas) && replicas >= 3 && replicas <= 15
