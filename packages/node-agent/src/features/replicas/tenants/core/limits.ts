/**
 * Limits a group's size on an engine without a quota.
 *
 * A client of rqlite can lift any limit that SQLite has, so the only lever is to stop the group. A host stops its
 * replica by itself once the database exceeds the limit, which works without a coordinator. The coordinator then stores
 * the suspension in the registry, and the other replicas stop too. Otherwise the stopped replica would look like a
 * failure, and the majority would keep growing. All keep their data and their seats.
 */
import { isSuspended, withSettings } from "../../model/core/groupSettings.ts"
import { isOutsider } from "../../model/core/lifecycle/endedIds.ts"
import type { Tenancy } from "../../model/records.ts"
import type { GroupSpec } from "../../model/RegistryEntry.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"

/** Without a leader, the list of members may be missing or older than the last join, so the record counts too. */
export const ownReplicas = ({ identity, registered, replicas, strays, members }: CoordinatedGroup) =>
  replicas.filter(
    (one) =>
      !isOutsider(one, registered) &&
      (members.length === 0 || !strays.includes(one) || identity?.members.includes(one.name) === true)
  )

const largest = (sizes: ReadonlyArray<number | undefined>): number | undefined =>
  sizes.every((size) => size === undefined) ? undefined : Math.max(...sizes.map((size) => size ?? 0))

/** The files of a stopped replica may be stale, or longer than its data. They count only if the group is stopped. */
const measuredReplicas = (group: CoordinatedGroup) => {
  const all = ownReplicas(group)
  const running = all.filter(({ isRunning }) => isRunning)
  return running.length === 0 || isSuspended(group.registered) || all.some(({ isOverLimit }) => isOverLimit === true)
    ? all
    : running
}

/** Each is that of the group's largest replica. */
export const usageOf = (group: CoordinatedGroup) => ({
  sizeBytes: largest(measuredReplicas(group).map(({ databaseBytes }) => databaseBytes)),
  memoryBytes: largest(ownReplicas(group).map(({ memoryBytes }) => memoryBytes)),
  maxBytes: group.registered?.tenancy?.maxBytes
})

/**
 * Whether a replica exceeds the current limit. A report from before the limit was raised does not count, nor does one
 * from a node that has missed the end of an earlier suspension.
 */
export const exceedsLimit = (group: CoordinatedGroup, { maxBytes }: Tenancy = {}): boolean =>
  maxBytes !== undefined &&
  ownReplicas(group).some((one) => one.isOverLimit === true && !isSuspended(one) && one.tenancy?.maxBytes === maxBytes)

/** Returns the same spec unless a replica exceeds its limit. */
export const withSuspension = (spec: GroupSpec, group: CoordinatedGroup): GroupSpec =>
  exceedsLimit(group, spec.tenancy) ? withSettings(spec, { tenancy: { ...spec.tenancy, isSuspended: true } }) : spec
