/** Finds a group's current identity among the nodes' records, and the replicas that contradict it. */
import { latestOf } from "../../model/core/identity.ts"
import { conflictOf, foreignIdOf } from "../../model/core/lifecycle/conflicts.ts"
import type { Reason } from "../../model/core/lifecycle/Reason.ts"
import type { ReportedReplica } from "../../model/core/lifecycle/ReplicaState.ts"
import type { GroupIdentity } from "../../model/records.ts"
import { type ClusterState, type GroupReport, mayExist } from "./ClusterState.ts"

export interface Identified {
  /**
   * Undefined until the first reading, and after every replica that had it is gone. `latestIdentity` is then still the
   * last one.
   */
  readonly identity: GroupIdentity | undefined
  readonly latestIdentity: GroupIdentity | undefined
  /** The replicas that contradict the group. They are quarantined, and such a member counts as not responding. */
  readonly conflicts: ReadonlyMap<string, Reason>
}

export const identify = (
  group: string,
  { records, replicas }: Pick<GroupReport, "records" | "replicas">,
  cluster: ClusterState
): Identified => {
  const { ends } = cluster
  const registered = cluster.entries?.get(group)?.group
  const own = replicas.filter((replica) => foreignIdOf(replica, { ends, registered }) === undefined)
  // The registry names the id, so the chain of any other id is ignored, however recent it is.
  const foreign = new Set([...chainsOf(replicas), ...(registered?.earlier?.ids ?? [])])
  for (const id of [registered?.id, ...chainsOf(own)]) foreign.delete(id)
  const known = [cluster.identities.get(group), ...records.map((record) => record.identity)]
  const best = latestOf(known.filter((one) => !foreign.has(one?.id)))
  // No node goes back to an earlier chain. If a failed recovery of an earlier release has spread a later chain, the
  // group has no identity until a new chain supersedes both.
  const accepted = latestOf([best, known[0], ...own.map(({ record }) => record?.identity)])
  const latest = accepted === best ? best : undefined
  // A host may delete a group and create it again between two polls.
  const identity = latest?.voters.some((name) => mayExist(group, name, cluster)) === true ? latest : undefined
  const conflicts = new Map<string, Reason>()
  for (const replica of replicas) {
    const conflict = conflictOf(replica, { ends, identity, own, registered })
    if (conflict !== undefined) conflicts.set(replica.name, conflict)
  }
  return { identity, latestIdentity: latestOf(known), conflicts }
}

const chainsOf = (replicas: ReadonlyArray<ReportedReplica>) =>
  replicas.flatMap(({ record, spec }) => [spec?.id, record?.joined?.id])
