import { isVoided } from "../../model/core/groupIds.ts"
import { isLater } from "../../model/core/identity.ts"
/** Finds a group's current identity among the nodes' records, and the replicas that must be left alone. */
import type { GroupIdentity } from "../../model/records.ts"
import type { GroupSpec } from "../../model/RegistryEntry.ts"
import {
  type ClusterState,
  type GroupReport,
  groupThatLists,
  mayExist,
  type ReportedReplica
} from "./ClusterState.ts"
import { contradictionOf, missingProofOf, rivalryOf } from "./conflicts.ts"

export interface Identified {
  /** Undefined until the first reading, and after every replica that had it is gone. `latestIdentity` is then still the last one. */
  readonly identity: GroupIdentity | undefined
  readonly latestIdentity: GroupIdentity | undefined
  /** For each replica that contradicts the group, how it does. Such a member counts as not responding. */
  readonly doubts: ReadonlyMap<string, string>
}

export const identify = (
  group: string,
  { records, replicas }: Pick<GroupReport, "records" | "replicas">,
  cluster: ClusterState
): Identified => {
  let latest = cluster.identities.get(group)
  for (const { identity } of records)
    if (identity !== undefined && (latest === undefined || isLater(identity, latest))) latest = identity
  // A host may delete a group and create it again between two polls.
  const identity = latest?.voters.some((name) => mayExist(group, name, cluster)) === true ? latest : undefined
  const doubts = new Map<string, string>()
  const registered = cluster.entries?.get(group)?.group
  const rivals = replicas.filter((replica) => !isVoided(replica, registered))
  for (const replica of replicas) {
    const doubt = identity === undefined ? rivalryOf(replica, rivals) : contradictionOf(replica, identity)
    if (!rivals.includes(replica)) doubts.set(replica.name, `a recovery has left ${replica.name} behind`)
    else if (doubt !== undefined) doubts.set(replica.name, doubt)
  }
  return { identity, latestIdentity: latest, doubts }
}

/** For each stray that must keep its data, the reason. */
export const keptStrays = (
  all: ReadonlyArray<ReportedReplica>,
  { doubts, identity }: Identified,
  term: number | undefined,
  cluster: ClusterState
): ReadonlyMap<string, string> => {
  // While nothing responds, the members look like strays too.
  const strays = all.filter(({ name }) => identity?.members.includes(name) !== true)
  const whyKept = (stray: ReportedReplica) => {
    if (identity === undefined) return doubts.get(stray.name)
    if (identity.discarded.includes(stray.name)) return undefined
    const reason = doubts.get(stray.name) ?? missingProofOf(stray, { identity, strays, term })
    if (reason !== undefined || !stray.isRetired || stray.record?.voters !== undefined) return reason
    // Without this cancelled replica, its host could hand the same address out again.
    const other = groupThatLists(stray, cluster)
    return other === undefined
      ? undefined
      : `${stray.name} reserves an address that group ${other} still lists`
  }
  return new Map(strays.flatMap((stray) => [whyKept(stray) ?? []].flat().map((why) => [stray.name, why])))
}

/** After a recovery, a replica of an earlier id must not serve, or pull the survivor back. */
export const mustStop = (
  replica: ReportedReplica,
  identity: GroupIdentity | undefined,
  registered?: GroupSpec
): boolean => {
  const { isRunning, name, record } = replica
  const isLeftBehind =
    identity?.isRecovered === true && !identity.members.includes(name) && record?.joined?.id !== identity.id
  return isRunning && record?.isDoubtful === true && (isLeftBehind || isVoided(replica, registered))
}
