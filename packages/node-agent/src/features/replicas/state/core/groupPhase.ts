/** Says where a group is in its life cycle. */
import { hasBeenReady, isOutsider } from "../../model/core/lifecycle/endedIds.ts"
import { type ClusterState, isBootstrapping } from "./ClusterState.ts"
import { type CoordinatedGroup, groupState } from "./groupStatus.ts"

export type GroupPhase =
  /** Nodes may have replicas, but neither the registry nor a host wants the group. */
  | "Unmanaged"
  /** A node is starting its first replica. */
  | "Bootstrapping"
  /** It has never been ready, and has no leader. It may begin again under a new id. */
  | "Stalled"
  /** It is waiting for a majority of its wanted voters. */
  | "Growing"
  | "Ready"
  /** A node is building a copy of a survivor or a backup, or waiting to hear of the commit. */
  | "Recovering"

export const groupPhase = (status: CoordinatedGroup, cluster: ClusterState): GroupPhase => {
  const { group, registered, replicas, wanted } = status
  const isBuilding = isBootstrapping(group, cluster)
  if (registered?.founding === undefined) {
    if (isBuilding || pendingCopies(cluster).some((copy) => copy.group === group)) return "Recovering"
    return wanted === undefined ? "Unmanaged" : "Ready"
  }
  if (isBuilding) return "Bootstrapping"
  // The registry may be older than the nodes' records.
  const wasReady = replicas.some((one) => !isOutsider(one, registered) && hasBeenReady(one))
  if (wasReady || 2 * confirmedVoters(status).length > registered.replicas) return "Ready"
  return groupState(status) === "unavailable" ? "Stalled" : "Growing"
}

/** The responding nodes that wait to hear whether a copy is committed: they have it, or have stopped a replica for it. */
export const pendingCopies = ({ nodes }: ClusterState) =>
  [...nodes.values()].flatMap(({ copies = [], held = [], id: node }) =>
    [...copies, ...held].map(({ group, id }) => ({ group, id, node }))
  )

const confirmedVoters = ({ conflicts, identity, replicas }: CoordinatedGroup) =>
  replicas.filter(({ name }) => identity?.voters.includes(name) === true && !conflicts.has(name))
