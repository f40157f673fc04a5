/** Decides when a client is sent to a replica. It needs only the nodes' reports, so it works without a coordinator. */
import { endOf, type Ends, hasBeenReady } from "../../model/core/groupIds.ts"
import { agree, hasOutgrown, latestOf } from "../../model/core/identity.ts"
import type { Marks } from "../../model/core/marks.ts"
import { isQuarantined } from "../../model/core/membershipRecord.ts"
import { healthOf, isMajorityDamaged, takesClients } from "../../model/core/replicaHealth.ts"
import type { GroupIdentity } from "../../model/records.ts"
import { type ReportedReplica, votersKnownTo } from "./ClusterState.ts"
import { hasOtherId } from "./conflicts.ts"

/** What an agent knows about a group. */
export interface Knowledge {
  readonly identity: GroupIdentity | undefined
  /** The ids that have been ready. */
  readonly readyIds: ReadonlySet<string | undefined>
  readonly ends: Ends
}

/**
 * `replicas` may come from old reports, which still tell of a recovery. A quarantined replica does not speak for its
 * own chain.
 */
export const knowledgeOf = (replicas: ReadonlyArray<ReportedReplica>, ends: Ends): Knowledge => {
  const records = replicas.flatMap((one) => (endOf(one, ends) === "deleted" ? [] : (one.record ?? [])))
  const credible = records.filter((one) => one.isDoubtful !== true || one.joined?.id !== one.identity?.id)
  const readyIds = new Set(replicas.filter(hasBeenReady).map(({ spec }) => spec?.id))
  return { identity: latestOf(credible.map(({ identity }) => identity)), readyIds, ends }
}

export const mayServe = (replica: ReportedReplica, known: Knowledge): boolean =>
  replica.isRunning &&
  endOf(replica, known.ends) === undefined &&
  !isBeingCreated(replica, known) &&
  !isQuarantined(replica.record) &&
  isCurrentVoter(replica, known.identity)

/**
 * Whether clients get the replica's own address. An isolated one stays listed, because it may be all that is left of
 * its group.
 */
export const isAdvertised = (replica: ReportedReplica, known: Knowledge, marks: Marks): boolean =>
  mayServe(replica, known) &&
  takesClients(healthOf(replica, marks), {
    isMajorityDamaged: isMajorityDamaged(replica.group, known.identity?.voters, marks)
  })

/** Until it is ready, a new group may still be given up. */
export const isBeingCreated = ({ spec }: ReportedReplica, { readyIds }: Knowledge): boolean =>
  spec !== undefined && !readyIds.has(spec.id)

const isCurrentVoter = (replica: ReportedReplica, identity: GroupIdentity | undefined): boolean => {
  const { follows, name, record, view } = replica
  const voters = view?.voters ?? []
  if (identity === undefined) return voters.includes(name)
  if (identity.discarded.includes(name) || hasOtherId(replica, identity)) return false
  if (hasOutgrown(identity, name, votersKnownTo(replica))) return false
  // The chain may lag behind a new voter that leads already, and a node may have no record yet.
  if (identity.voters.includes(name)) return record?.joined !== undefined || agree(voters, identity.voters)
  return follows === name && agree(voters, identity.voters)
}
