/**
 * Decides when a replica's data may be deleted. Only `deleteReplica` in `node/deletions.ts` calls the host's `destroy`.
 * It takes a `DeletionProof`, which only this file can make. A test in `tools/repository` keeps other callers away.
 *
 * These are all the ways in which a replica's data is deleted. Each has one function below.
 *
 * 1. **The coordinator orders it** (`proofByOrder`), because the replica is `Removed` or `Discarded`. An operator
 *    discards a replica, and so does the coordinator when it rebuilds a damaged voter.
 * 2. **The registry has a tombstone for its id** (`proofByTombstone`), because an operator has deleted the group, or
 *    the coordinator has abandoned its creation.
 * 3. **It was still joining a group that has been deleted** (`proofByDeletedGroup`).
 * 4. **It is the first replica of a creation that has failed on this node** (`proofByFailedFounding`).
 * 5. **It is the new first replica of a recovery or restore that was not committed** (`proofByUncommittedCopy`).
 *
 * Nothing else deletes a replica. In particular, a quarantined or orphaned replica keeps its data until an operator
 * discards it or deletes its group, and so does a replica of a voided id.
 *
 * The built-in host erases a replica at once if it is still founding its group, or has never held data. It sets any
 * other replica aside (`processHost/removedReplicas.ts`), and erases that data after `keepRemoved`, or when an operator
 * runs `coterie group delete --purge` (`purgeGroup` in `node/deletions.ts`). While its disk is short of space, it also
 * erases data early that `isRedundant`. Backups are no part of a replica, and expire by their own rules.
 */
import type { Replica } from "@coterie/rebalancer"

import type { BootstrapCommand } from "../../nodeCalls.ts"
import type { MembershipRecord, Records } from "../../records.ts"
import type { EndedIds } from "../../RegistryEntry.ts"
import { isSame } from "../Named.ts"
import { decodeLocalStates } from "./codec.ts"
import { endOf, type Ends, hasTombstone, type StoredReplica } from "./endedIds.ts"
import { type CoordinatedState, isWithdrawn } from "./ReplicaState.ts"

/** Why a deletion is safe. */
type Ground =
  /** `token` is the fencing token of the coordinator that has sent the order. */
  | { readonly _tag: "order"; readonly token: number }
  | { readonly _tag: "tombstone" | "deletedGroup" | "failedFounding" | "uncommittedCopy" }

/** Only its type is exported, and its private field keeps any other object from passing for it. */
class DeletionProof {
  readonly #ground: Ground
  readonly replica: Replica
  /** Whether the group or a backup has all of this data. */
  readonly isRedundant: boolean

  constructor(replica: Replica, ground: Ground, { isRedundant } = { isRedundant: false }) {
    this.#ground = ground
    this.replica = replica
    this.isRedundant = isRedundant
  }

  get ground(): Ground {
    return this.#ground
  }
}
export type { DeletionProof }

/**
 * Way 1, at the coordinator: whether it may send `Retire` and `Destroy` for a replica. `classifyReplica.ts` says what
 * makes a replica `Removed`. Each of the two orders follows its own fresh reading of the group:
 *
 * - `Retire` stops the replica, once the group no longer lists it. A stopped replica cannot join again.
 * - `Destroy` follows once the group has the wanted number of voters, all of them caught up and inspected for damage.
 *
 * `strayStep` of the rebalancer chooses these orders, and `reconciler/core/guards.ts` asks here before each is sent.
 */
export const mayDelete = (state: CoordinatedState | undefined): boolean =>
  state?._tag === "Removed" || state?._tag === "Discarded"

/**
 * Way 1, at the node, for a `Destroy` whose token the node has accepted. The node cannot check the removal itself, but
 * an earlier order must have withdrawn the replica, and it must not be running. So a late `Destroy` does nothing to a
 * replica that has been started again as a voter.
 *
 * `differs` says that an inspection has found other data in the replica than in the other voters.
 */
export const proofByOrder = (
  replica: Replica & { readonly isRunning: boolean },
  records: Records,
  { differs, token }: { readonly differs: boolean; readonly token: number }
): DeletionProof | undefined => {
  if (replica.isRunning || !isWithdrawn(decodeLocalStates(records)(replica))) return undefined
  const isDiscarded = records.records?.find(isSame(replica))?.identity?.discarded.includes(replica.name) === true
  return new DeletionProof(replica, { _tag: "order", token }, { isRedundant: !isDiscarded && !differs })
}

/**
 * Way 2. `tombstones` must come from the registry: the coordinator sends them with each poll, and the node ignores
 * those of a deposed coordinator. A node that was down during the deletion gets them when it returns. If it was
 * decommissioned meanwhile, the tombstone may be gone, and the data then stays.
 */
export const proofByTombstone = (
  replica: Replica & StoredReplica,
  record: MembershipRecord | undefined,
  tombstones: EndedIds
): DeletionProof | undefined =>
  hasTombstone({ ...replica, record }, tombstones) ? new DeletionProof(replica, { _tag: "tombstone" }) : undefined

/**
 * Way 3. A replica that is still joining may be known only to its own node, so the registry can drop the tombstone
 * before that node has seen it. Such a replica has not been recorded as a voter, so any agent's word that the id is
 * deleted is enough. For every other replica, that word only stops it.
 */
export const proofByDeletedGroup = (
  replica: Replica & StoredReplica,
  records: Records,
  ends: Ends
): DeletionProof | undefined => {
  const state = decodeLocalStates(records)(replica)
  return state._tag === "Joining" && state.stage !== "voter" && endOf(replica, ends) === "deleted"
    ? new DeletionProof(replica, { _tag: "deletedGroup" })
    : undefined
}

/**
 * Way 4. The node has just prepared the replica for this command, empty or for a backup, and has then failed to start
 * it. The group has never been ready, so no client was sent to it.
 */
export const proofByFailedFounding = (replica: Replica, failed: BootstrapCommand): DeletionProof | undefined =>
  isSame(failed)(replica) ? new DeletionProof(replica, { _tag: "failedFounding" }) : undefined

/**
 * Way 5. A recovery or restore builds a copy of a survivor or a backup, beside the old data. The node records the copy
 * as pending, and reports it as a replica only once the registry has committed its id. So a pending copy has never
 * served, and its source still has all of its data.
 *
 * The node asks here if the build fails, if it restarts and finds the copy unfinished, or if a coordinator says that
 * the registry has not committed the id. A finished copy waits for a coordinator's word, however long that takes.
 */
export const proofByUncommittedCopy = (replica: Replica, { copies = [] }: Records): DeletionProof | undefined =>
  copies.some(isSame(replica))
    ? new DeletionProof(replica, { _tag: "uncommittedCopy" }, { isRedundant: true })
    : undefined
