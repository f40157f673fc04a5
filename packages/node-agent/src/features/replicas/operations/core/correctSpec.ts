/**
 * The only two cases in which the nodes overrule the registry. They put back a missing group that a majority of its voters shows, and they prove a
 * committed change that the registry has lost. Neither revives an id that is known as deleted or voided.
 */
import { endOf, type Ends, isOutsider, withId } from "../../model/core/groupIds.ts"
import { isLaterThan, keepingPort, settingsIn } from "../../model/core/groupSettings.ts"
import { isLater, keepsMajority, latestOf } from "../../model/core/identity.ts"
import { isQuarantined } from "../../model/core/membershipRecord.ts"
import type { GroupSpec } from "../../model/RegistryEntry.ts"
import { isGivenUp, type ReportedReplica, votersKnownTo } from "../../state/core/ClusterState.ts"
import type { GroupSnapshot, GroupStatus } from "../../state/core/groupStatus.ts"
import { holdersOf } from "../../state/core/tombstones.ts"

/** Returns the same spec if it stands. */
export const correctSpec = (spec: GroupSpec | undefined, snapshot: GroupSnapshot): GroupSpec | undefined => {
  const { cluster, status } = snapshot
  const shown = latestCommitted(spec, snapshot)
  if (spec === undefined) return shown?.hasMajority === true ? shown.spec : undefined
  const end = cluster.ends?.get(spec.id)
  const isGone = end === "deleted" || (end === "abandoned" && spec.founding !== undefined)
  if (shown !== undefined && (isGone || end === "voided" || supersedes(shown, spec, status)))
    return { ...withId(spec, shown.spec.id, holdersOf(status, cluster)), ...shown.spec }
  return isGone ? undefined : withLostPort(withLostChange(spec, status), snapshot)
}

type Shown = NonNullable<ReturnType<typeof latestCommitted>>

/** The latest id, other than the registry's, that has been ready. A decommissioned node may have missed a deletion, so it is no witness. */
const latestCommitted = (registered: GroupSpec | undefined, { cluster, status }: GroupSnapshot) => {
  const witnesses = status.replicas.filter(
    (one) =>
      one.spec?.id !== registered?.id &&
      endOf(one, cluster.ends) === undefined &&
      !isGivenUp(one.node, cluster) &&
      committedSize(one) !== undefined
  )
  const identity = latestOf(witnesses.map(({ record }) => record?.identity))
  const first = witnesses.find(({ record }) => record?.identity === identity)
  if (first?.spec === undefined || registered?.voided?.includes(first.spec.id) === true) return undefined
  const { id, profile } = first.spec
  // While the registry names another id, all of these are quarantined.
  const same = witnesses.filter(
    ({ record, spec }) => spec?.id === id && (registered !== undefined || !isQuarantined(record))
  )
  const hasMajority = keepsMajority(
    identity?.voters ?? votersKnownTo(first) ?? [],
    same.map(({ name }) => name)
  )
  const [latest] = same.toSorted((one, other) => (other.record?.revision ?? 0) - (one.record?.revision ?? 0))
  const spec = {
    id,
    profile,
    ...settingsIn(latest?.record),
    replicas: committedSize(latest ?? first) ?? 0,
    port: recordedPort(same, cluster.ends)
  }
  return { spec, identity, hasMajority }
}

/** The number of replicas, if the replica has run in a ready group, and its node knows of no later one. */
const committedSize = ({ follows, record, view }: ReportedReplica): number | undefined => {
  if (record?.joined !== undefined)
    return record.voters !== undefined && record.joined.id === (record.identity ?? record.joined).id
      ? record.wanted
      : undefined
  // All records may be lost. A leader and three voters show it too.
  const voters = view?.voters.length ?? 0
  return follows !== undefined && voters >= 3 ? voters : undefined
}

/** Earlier releases record no ended ids, and the nodes that have recorded one may be down. The chains then show the order. */
const supersedes = ({ hasMajority, identity }: Shown, spec: GroupSpec, status: GroupStatus): boolean => {
  if (spec.founding !== undefined) return hasMajority && status.replicas.every((one) => isOutsider(one, spec))
  return identity?.isRecovered === true && status.identity !== undefined && isLater(identity, status.identity)
}

const withLostChange = (spec: GroupSpec, { replicas }: GroupStatus): GroupSpec => {
  const later = settingsIn(
    replicas.find((one) => !isOutsider(one, spec) && isLaterThan(one.record, spec))?.record
  )
  return later === undefined ? spec : { ...spec, ...keepingPort(spec, later) }
}

/** A coordinator of an earlier release drops the port whenever it writes the registry. */
const withLostPort = (spec: GroupSpec, { cluster, status }: GroupSnapshot): GroupSpec => {
  const port = spec.port ?? recordedPort(status.replicas, cluster.ends)
  return port === spec.port ? spec : { ...spec, port }
}

/** The latest port that these replicas' nodes have stored. A recovery keeps the port, so the replicas that it has voided count last. */
export const recordedPort = (replicas: ReadonlyArray<ReportedReplica>, ends: Ends | undefined) => {
  const rankOf = (one: ReportedReplica) => (endOf(one, ends) === undefined ? (one.record?.revision ?? 0) : -1)
  return replicas
    .filter((one) => one.record?.port !== undefined && endOf(one, ends) !== "deleted")
    .toSorted((one, other) => rankOf(other) - rankOf(one))[0]?.record?.port
}
