/**
 * A group's settings are one value with one revision: its number of replicas, its port, and its tenancy.
 *
 * The registry owns the value, and each replica's node keeps a copy, from which a lost registry is restored. So every
 * path must carry all of it. If a recovery copied only the number of replicas, the tenant's CA would be gone as soon as
 * the registry was lost too. A node's stored record has `wanted` where the registry has `replicas`.
 */
import type { MembershipRecord, Tenancy } from "../records.ts"
import type { GroupSpec } from "../RegistryEntry.ts"

export type GroupSettings = Pick<GroupSpec, "port" | "replicas" | "revision" | "tenancy">

/** The value as a node's record, an assignment or an order has it. */
export type RecordedSettings = Pick<MembershipRecord, "port" | "revision" | "tenancy" | "wanted">

export const asRecorded = ({ port, replicas, revision, tenancy }: GroupSettings): RecordedSettings => ({
  wanted: replicas,
  port,
  revision,
  tenancy
})

export const recordedIn = ({ port, revision, tenancy, wanted }: RecordedSettings): RecordedSettings => ({
  wanted,
  port,
  revision,
  tenancy
})

/** Undefined until the group has been ready. */
export const settingsIn = ({ port, revision, tenancy, wanted }: RecordedSettings = {}): GroupSettings | undefined =>
  wanted === undefined ? undefined : { replicas: wanted, port, revision, tenancy }

/** `after`, with the port of `before` if it has none. A stored registry may lack the port. */
export const keepingPort = <Settings extends Pick<GroupSettings, "port">>(
  before: Pick<GroupSettings, "port">,
  after: Settings
): Settings => ({
  ...after,
  port: after.port ?? before.port
})

export const isLaterThan = (
  one: Pick<GroupSettings, "revision"> = {},
  other: Pick<GroupSettings, "revision">
): boolean => (one.revision ?? 0) > (other.revision ?? 0)

/** The same text for the same tenancy, whatever the order of its fields. */
export const tenancyKey = (tenancy: Tenancy = {}): string =>
  Object.entries(tenancy)
    .flatMap(([key, value]) => (value === undefined ? [] : `${key}=${value}`))
    .toSorted()
    .join()

/** A record that an earlier release has written may lack the revision. */
export const areSame = (one: RecordedSettings, other: RecordedSettings): boolean =>
  (one.revision ?? other.revision) === other.revision &&
  one.wanted === other.wanted &&
  one.port === other.port &&
  tenancyKey(one.tenancy) === tenancyKey(other.tenancy)

/** The spec with the next revision, or the same spec if nothing changes. */
export const withSettings = (spec: GroupSpec, change: Partial<GroupSettings>): GroupSpec => {
  const after = { ...spec, ...change }
  return areSame(asRecorded(spec), asRecorded(after)) ? spec : { ...after, revision: (spec.revision ?? 0) + 1 }
}

/** Other data may fit the limit, and so may the same data under another limit. If not, the group is suspended again. */
export const resumed = (tenancy: Tenancy | undefined): Tenancy | undefined =>
  tenancy && { ...tenancy, isSuspended: undefined }

export const isSuspended = (settings: Pick<GroupSettings, "tenancy"> | undefined): boolean =>
  settings?.tenancy?.isSuspended === true
