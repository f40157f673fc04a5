/**
 * Limits a group's size on an engine without a quota.
 *
 * A client of rqlite can lift any limit that SQLite has, so the only lever is to stop the group. A host stops its
 * replica by itself once the database exceeds the limit, which works without a coordinator. The coordinator then stores
 * the suspension in the registry, and the other replicas stop too. Otherwise the stopped replica would look like a
 * failure, and the majority would keep growing. All keep their data and their seats.
 */
import { isOutsider } from "../../model/core/groupIds.ts"
import { withSettings } from "../../model/core/groupSettings.ts"
import type { GroupSpec } from "../../model/RegistryEntry.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"

const ownReplicas = ({ registered, replicas, strays, members }: CoordinatedGroup) =>
  replicas.filter((one) => !isOutsider(one, registered) && (members.length === 0 || !strays.includes(one)))

const largest = (sizes: ReadonlyArray<number | undefined>): number | undefined =>
  sizes.every((size) => size === undefined) ? undefined : Math.max(...sizes.map((size) => size ?? 0))

/** Each is that of the group's largest replica. */
export const usageOf = (group: CoordinatedGroup) => ({
  sizeBytes: largest(ownReplicas(group).map(({ databaseBytes }) => databaseBytes)),
  memoryBytes: largest(ownReplicas(group).map(({ memoryBytes }) => memoryBytes)),
  maxBytes: group.registered?.tenancy?.maxBytes
})

/**
 * Returns the same spec unless a replica exceeds the current limit. A report from before the limit was raised does not
 * count.
 */
export const withSuspension = (spec: GroupSpec, group: CoordinatedGroup): GroupSpec =>
  spec.tenancy?.maxBytes !== undefined &&
  ownReplicas(group).some(
    ({ isOverLimit, tenancy }) => isOverLimit === true && tenancy?.maxBytes === spec.tenancy?.maxBytes
  )
    ? withSettings(spec, { tenancy: { ...spec.tenancy, isSuspended: true } })
    : spec
