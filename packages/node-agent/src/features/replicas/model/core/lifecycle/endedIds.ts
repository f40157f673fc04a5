/**
 * Says what has become of a replica's group. The host keeps the group's id with the replica's data (`spec.id`), and
 * only that id counts: a deleted group's name may belong to a new group by now. An id can end in three ways:
 *
 * - `deleted`: an operator has deleted the group. The registry keeps a tombstone until every node that may have a
 *   replica has removed it or has been decommissioned.
 * - `abandoned`: the coordinator has given up a creation that never became ready. That leaves a tombstone too. Only
 *   such an id can return to the registry, if its replicas show that it was ready after all.
 * - `voided`: a recovery or restore has given the group a new id. The old replicas stop, and keep their data.
 *
 * Each node also remembers the ended ids on its own disk, and passes them on to other agents (`node/fenceEnded.ts`). A
 * group from a host's own `wanted()` is not in the registry. Its replicas have no `spec`, so none of this applies.
 */
import type { EndedIds, GroupSpec, Tombstone } from "../../RegistryEntry.ts"

export const deletedIdsOf = (deletions: ReadonlyArray<Tombstone>): EndedIds => ({
  deleted: deletions.flatMap(({ ids, isAbandoned }) => (isAbandoned === true ? [] : ids)),
  abandoned: deletions.flatMap(({ ids, isAbandoned }) => (isAbandoned === true ? ids : []))
})

/** What a node has stored about one replica. */
export interface StoredReplica {
  readonly spec?: { readonly id: string } | undefined
  readonly record?: { readonly wanted?: number | undefined } | undefined
}

/** A node learns the wanted number of replicas only once the group is ready. No client is sent to it before that. */
export const hasBeenReady = ({ record }: StoredReplica): boolean => record?.wanted !== undefined

/**
 * Whether a tombstone applies to the replica. A registry that has gone back in time may abandon a creation that did
 * become ready, and has taken writes. So an abandoned id spares every replica that has been ready.
 */
export const hasTombstone = (replica: StoredReplica, { abandoned, deleted }: EndedIds): boolean =>
  deleted.includes(replica.spec?.id ?? "") || (abandoned.includes(replica.spec?.id ?? "") && !hasBeenReady(replica))

/** The ids that an agent knows as ended, each with the way in which it ended. */
export type Ends = ReadonlyMap<string, keyof EndedIds>

/** How the replica's id has ended. An abandoned creation may turn out to have been ready, so it does not count. */
export const endOf = ({ spec }: StoredReplica, ends: Ends | undefined): "deleted" | "voided" | undefined => {
  const end = ends?.get(spec?.id ?? "")
  return end === "abandoned" ? undefined : end
}

/** Whether the registry has another id for the group than the replica has. */
export const isOutsider = ({ spec }: StoredReplica, group: GroupSpec | undefined): boolean =>
  spec !== undefined && group !== undefined && spec.id !== group.id
