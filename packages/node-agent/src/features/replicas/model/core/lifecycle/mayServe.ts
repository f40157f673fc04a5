/**
 * Decides whether clients are sent to a replica. It needs only the nodes' reports, so every agent can decide it, also
 * without a coordinator.
 */
import type { GroupIdentity, MembershipRecord } from "../../records.ts"
import { agree, hasOutgrown, latestOf } from "../identity.ts"
import type { Marks } from "../marks.ts"
import { healthOf, isMajorityDamaged, takesClients } from "../replicaHealth.ts"
import { hasVoterJump, isBarredByCoordinator } from "./codec.ts"
import { hasOtherId } from "./conflicts.ts"
import { endOf, type Ends, hasBeenReady } from "./endedIds.ts"
import { type ReportedReplica, votersKnownTo } from "./ReplicaState.ts"

/** What an agent knows about a group. */
export interface Knowledge {
  readonly identity: GroupIdentity | undefined
  /** The ids under which the group has been ready. */
  readonly readyIds: ReadonlySet<string | undefined>
  readonly ends: Ends
}

/**
 * `replicas` may come from old reports, because those can still tell of a recovery. If the coordinator has barred a
 * replica, the chain that this replica has joined is no evidence of the group's identity.
 */
export const knowledgeOf = (replicas: ReadonlyArray<ReportedReplica>, ends: Ends): Knowledge => {
  const records = replicas.flatMap((one) => (endOf(one, ends) === "deleted" ? [] : (one.record ?? [])))
  const credible = records.filter((one) => !isBarredByCoordinator(one) || one.joined?.id !== one.identity?.id)
  const readyIds = new Set(replicas.filter(hasBeenReady).map(({ spec }) => spec?.id))
  return { identity: latestOf(credible.map(({ identity }) => identity)), readyIds, ends }
}

export const mayServe = (replica: ReportedReplica, known: Knowledge): boolean =>
  replica.isRunning &&
  endOf(replica, known.ends) === undefined &&
  !isBeingCreated(replica, known) &&
  !isBarred(replica.record) &&
  isCurrentVoter(replica, known.identity)

/**
 * Whether the node's own record keeps clients away from the replica. The coordinator bars a replica that is
 * `Quarantined` or `Orphaned`, and the node itself bars one whose voters have jumped.
 */
export const isBarred = (record: MembershipRecord | undefined): boolean =>
  isBarredByCoordinator(record) || (hasVoterJump(record) && record?.identity !== undefined)

/**
 * Whether clients get the replica's own address, which also depends on its health. An isolated replica stays listed,
 * because it may be all that is left of its group.
 */
export const isAdvertised = (replica: ReportedReplica, known: Knowledge, marks: Marks): boolean =>
  mayServe(replica, known) &&
  takesClients(healthOf(replica, marks), {
    isMajorityDamaged: isMajorityDamaged(replica.group, known.identity?.voters, marks)
  })

/** Until a new group is ready, the coordinator may abandon it and delete its data. So it must take no writes. */
export const isBeingCreated = ({ spec }: ReportedReplica, { readyIds }: Knowledge): boolean =>
  spec !== undefined && !readyIds.has(spec.id)

const isCurrentVoter = (replica: ReportedReplica, identity: GroupIdentity | undefined): boolean => {
  const { follows, name, record, view } = replica
  const voters = view?.voters ?? []
  if (identity === undefined) return voters.includes(name)
  if (identity.discarded.includes(name) || hasOtherId(replica, identity)) return false
  if (hasOutgrown(identity, name, votersKnownTo(replica))) return false
  // A voter's node may have no record yet, so the replica's own list of voters counts too.
  if (identity.voters.includes(name)) return record?.joined !== undefined || agree(voters, identity.voters)
  // The chain may lag behind a new voter that leads already.
  return follows === name && agree(voters, identity.voters)
}
