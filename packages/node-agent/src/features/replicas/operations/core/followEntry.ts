/** Updates the list of groups from the nodes' reports. It marks a group as ready, ends a deletion, and adds a group that the list has lost. */
import { withId } from "../../model/core/groupIds.ts"
import type { GroupSpec, RegistryEntry } from "../../model/RegistryEntry.ts"
import { type ClusterState, isBootstrapping, isGivenUp } from "../../state/core/ClusterState.ts"
import { confirmedVoters, type GroupStatus } from "../../state/core/groupStatus.ts"
import { awaitedBy, holdersOf } from "../../state/core/tombstones.ts"

/** Returns the same listing if nothing has changed. */
export const followListing = (
  entry: RegistryEntry,
  status: GroupStatus,
  cluster: ClusterState
): RegistryEntry => {
  const { group: name } = status
  if (entry.group === undefined && entry.deletions === undefined && status.wanted !== undefined) return entry
  if (isBootstrapping(name, cluster)) return entry
  const group =
    entry.group === undefined ? reportedGroup(status, cluster) : followGroup(entry.group, status, cluster)
  const before = entry.deletions ?? []
  const after = before.flatMap((tombstone) => {
    const nodes = awaitedBy(tombstone, name, cluster)
    if (nodes.length === 0) return []
    return nodes.join() === tombstone.nodes.join() ? tombstone : { ...tombstone, nodes }
  })
  const isSame = group === entry.group && before.every((tombstone, index) => tombstone === after[index])
  return isSame ? entry : { group, deletions: after.length === 0 ? undefined : after }
}

/** The replicas that show that their group has been ready, each with its number of replicas. */
const readyReplicas = (status: GroupStatus) => {
  if (status.identity !== undefined)
    return confirmedVoters(status).map((replica) => ({ replica, wanted: replica.record?.wanted }))
  // All records may be lost. A leader and three voters show it too.
  return status.replicas.flatMap((replica) => {
    const voters = replica.view?.voters.length ?? 0
    const isReady = voters >= 3 && replica.follows !== undefined && !status.conflicts.has(replica.name)
    return isReady ? [{ replica, wanted: replica.record?.wanted ?? voters }] : []
  })
}

/** The group that the nodes show. Only one that has been ready counts, never a leftover. */
const reportedGroup = (status: GroupStatus, cluster: ClusterState): GroupSpec | undefined => {
  if (status.registered === undefined && status.wanted !== undefined) return undefined
  for (const { replica, wanted } of readyReplicas(status)) {
    const { node, record, spec } = replica
    if (
      spec !== undefined &&
      wanted !== undefined &&
      record?.isDoubtful !== true &&
      !isGivenUp(node, cluster)
    )
      return { id: spec.id, replicas: wanted, profile: spec.profile }
  }
  return undefined
}

const followGroup = (group: GroupSpec, status: GroupStatus, cluster: ClusterState): GroupSpec => {
  const voters = confirmedVoters(status)
  const own = voters.filter(({ spec }) => spec?.id === group.id)
  if (group.founding !== undefined) {
    const isReady = 2 * own.length > group.replicas || own.some(({ record }) => record?.wanted !== undefined)
    if (isReady) return { ...group, founding: undefined }
    // The list may have missed that a later founding has succeeded. To begin again would give that group up.
    const ready = own.length === 0 ? reportedGroup(status, cluster) : undefined
    return ready === undefined
      ? group
      : { ...ready, earlier: withId(group, ready.id, [group.founding.node]).earlier }
  }
  if (
    group.isRecovering === true &&
    status.identity?.id === group.id &&
    own.some(({ follows }) => follows !== undefined)
  )
    return { ...group, isRecovering: undefined, voided: group.earlier?.ids }
  // A recovery has failed, or the list has missed one.
  const spec = own.length === 0 && status.leader !== undefined ? voters[0]?.spec : undefined
  return spec === undefined
    ? group
    : {
        ...withId(group, spec.id, holdersOf(status, cluster)),
        profile: spec.profile,
        isRecovering: undefined
      }
}

/** A first replica that has just started needs this long to be seen with a leader. */
export const stallMillis = 15_000
