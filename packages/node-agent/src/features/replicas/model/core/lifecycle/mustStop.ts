/**
 * Decides when a replica must stop. A stop never deletes data. A replica is stopped in these cases:
 *
 * - It is `Removed` or `Discarded`. The coordinator sends `Retire`, the first of the two orders that delete it
 *   (`mayDelete.ts`).
 * - Its id is deleted or voided. Its own node stops it without an order, as soon as any agent tells it so (`isFenced`).
 *   That needs a host that can found groups, and an agent that accepts orders.
 * - A recovery has left it behind. The coordinator sends `Stop` (`isLeftBehind`).
 * - A recovery or restore needs it stopped while the new first replica is built. If that fails, it runs again
 *   (`mayResume`).
 *
 * Any other quarantined or orphaned replica keeps running, barred from clients. A move may also stop its learner, to
 * start it again as a voter (`StopLearner` in `orders.ts`). The stops for a restart, a full disk or a tenant's size
 * limit change no state, and are not decided here.
 */
import type { GroupIdentity, MembershipRecord } from "../../records.ts"
import { beganWithRecovery, isBarredByCoordinator } from "./codec.ts"
import { endOf, type Ends, type StoredReplica } from "./endedIds.ts"
import type { Reason } from "./Reason.ts"
import type { LocalState, ReportedReplica } from "./ReplicaState.ts"

/** At the node: whether the replica must neither run nor start, because its id has ended. */
export const isFenced = (replica: StoredReplica, ends: Ends): boolean => endOf(replica, ends) !== undefined

interface Group {
  readonly identity: GroupIdentity | undefined
  readonly conflicts: ReadonlyMap<string, Reason>
}

/**
 * At the coordinator: whether the replica still runs although a recovery has replaced its chain. It could serve old
 * data, or pull the survivor back into the old cluster. Its node must first have stored that it is barred.
 */
export const isLeftBehind = ({ isRunning, name, record }: ReportedReplica, { conflicts, identity }: Group): boolean => {
  if (!isRunning || !isBarredByCoordinator(record)) return false
  if (conflicts.get(name)?._tag === "voided") return true
  // A group that an operator has recovered by hand is not in the registry, so only its chain shows the recovery.
  return (
    identity !== undefined &&
    beganWithRecovery(identity) &&
    !identity.members.includes(name) &&
    record?.identity?.id === identity.id &&
    record.joined?.id !== identity.id
  )
}

/** At the node: whether to obey `Stop`. The order may be late, and a later recovery may have chosen this replica. */
export const obeysStop = (record: MembershipRecord | undefined): boolean => isBarredByCoordinator(record)

/** At the node: whether the replica runs again after a recovery or restore has failed. Another restore may hold it. */
export const mayResume = (
  replica: StoredReplica,
  { ends, isHeld, state }: { readonly ends: Ends; readonly isHeld: boolean; readonly state: LocalState }
): boolean => !isFenced(replica, ends) && state._tag !== "Retired" && !isHeld
