/**
 * Decides which record wins when the registry and the nodes disagree about a group.
 *
 * The registry normally wins, because a node may return from an old disk image. But the registry can go back in time
 * too: `coterie recover-quorum` continues from a voter that may have missed the last writes. Say an operator has
 * recovered a group from n3, which changed its id from A to B, and the registry then returns to A. If it won, the
 * replicas of B would be quarantined, with every write since the recovery.
 *
 * So the nodes overrule the registry in two cases:
 *
 * - The group is missing. It is put back under its latest id that has been ready, if a majority of that id's last
 *   confirmed voters shows it. With the voters n1, n2 and n3, n1 alone is not enough: it may have been down while the
 *   group was deleted. The group then stays out of the registry, and n1 keeps its data.
 * - The registry has lost a committed change. Nodes store a change only after its commit, so one node is proof enough.
 *   An id that is known as deleted leaves the registry, as does an abandoned creation. An id that is known as voided,
 *   or that a later recovery supersedes, gives way to the latest id that has been ready. Settings with a higher
 *   `revision` replace the registry's. A creation that merely has no replica gives way to another id only if that id
 *   has a majority.
 *
 * Neither case revives an id that is known as deleted or voided. So before an id changes, `keepRegistry.ts` asks all
 * living agents which ids have ended. A replica on a decommissioned node is no witness for an id, because that node may
 * have missed a deletion.
 */
import { withId } from "../../model/core/groupIds.ts"
import { isLaterThan, keepingPort, settingsIn } from "../../model/core/groupSettings.ts"
import { isLater, keepsMajority, latestOf } from "../../model/core/identity.ts"
import { beganWithRecovery, voidedIdsOf } from "../../model/core/lifecycle/codec.ts"
import { endOf, type Ends, isOutsider } from "../../model/core/lifecycle/endedIds.ts"
import { isBarred } from "../../model/core/lifecycle/mayServe.ts"
import { type ReportedReplica, votersKnownTo } from "../../model/core/lifecycle/ReplicaState.ts"
import type { GroupSpec } from "../../model/RegistryEntry.ts"
import { isGivenUp } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup, GroupSnapshot } from "../../state/core/groupStatus.ts"
import { holdersOf } from "../../state/core/tombstones.ts"

/** Returns the same spec if it stands. */
export const correctSpec = (spec: GroupSpec | undefined, snapshot: GroupSnapshot): GroupSpec | undefined => {
  const { cluster, status } = snapshot
  const other = latestOtherId(spec, snapshot)
  if (spec === undefined) return other?.hasMajority === true ? other.spec : undefined
  const end = cluster.ends?.get(spec.id)
  const isGone = end === "deleted" || (end === "abandoned" && spec.founding !== undefined)
  if (other !== undefined && (isGone || end === "voided" || supersedes(other, spec, status)))
    return { ...withId(spec, other.spec.id, holdersOf(status, cluster)), ...other.spec }
  return isGone ? undefined : withLostPort(withLostChange(spec, status), snapshot)
}

type OtherId = NonNullable<ReturnType<typeof latestOtherId>>

/** The latest id that has been ready and is not the registry's, with the spec that its replicas show. */
const latestOtherId = (registered: GroupSpec | undefined, { cluster, status }: GroupSnapshot) => {
  const witnesses = status.replicas.filter(
    (one) =>
      one.spec?.id !== registered?.id &&
      endOf(one, cluster.ends) === undefined &&
      !isGivenUp(one.node, cluster) &&
      committedSize(one) !== undefined
  )
  const identity = latestOf(witnesses.map(({ record }) => record?.identity))
  const first = witnesses.find(({ record }) => record?.identity === identity)
  if (first?.spec === undefined || voidedIdsOf(registered).includes(first.spec.id)) return undefined
  const { id, profile } = first.spec
  // Barred replicas don't count, unless the registry names another id: that alone bars all of them.
  const same = witnesses.filter(
    ({ record, spec }) => spec?.id === id && (registered !== undefined || !isBarred(record))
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
  // The node may have lost its records. A replica that has a leader and at least three voters has been ready too.
  const voters = view?.voters.length ?? 0
  return follows !== undefined && voters >= 3 ? voters : undefined
}

/**
 * Stored records may lack the ended ids, and the nodes that have recorded one may be down. The chains then show the
 * order.
 */
const supersedes = ({ hasMajority, identity }: OtherId, spec: GroupSpec, status: CoordinatedGroup): boolean => {
  if (spec.founding !== undefined) return hasMajority && status.replicas.every((one) => isOutsider(one, spec))
  return (
    identity !== undefined &&
    beganWithRecovery(identity) &&
    status.identity !== undefined &&
    isLater(identity, status.identity)
  )
}

const withLostChange = (spec: GroupSpec, { replicas }: CoordinatedGroup): GroupSpec => {
  const later = settingsIn(replicas.find((one) => !isOutsider(one, spec) && isLaterThan(one.record, spec))?.record)
  return later === undefined ? spec : { ...spec, ...keepingPort(spec, later) }
}

/** A stored registry may lack a port that the nodes' records have. */
const withLostPort = (spec: GroupSpec, { cluster, status }: GroupSnapshot): GroupSpec => {
  const port = spec.port ?? recordedPort(status.replicas, cluster.ends)
  return port === spec.port ? spec : { ...spec, port }
}

/**
 * The latest port that these replicas' nodes have stored. A recovery keeps the port, so the replicas that it has voided
 * count last.
 */
export const recordedPort = (replicas: ReadonlyArray<ReportedReplica>, ends: Ends | undefined) => {
  const rankOf = (one: ReportedReplica) => (endOf(one, ends) === undefined ? (one.record?.revision ?? 0) : -1)
  return replicas
    .filter((one) => one.record?.port !== undefined && endOf(one, ends) !== "deleted")
    .toSorted((one, other) => rankOf(other) - rankOf(one))[0]?.record?.port
}
