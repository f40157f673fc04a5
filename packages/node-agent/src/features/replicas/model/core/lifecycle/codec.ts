/**
 * Translates between the lifecycle and the flags of stored records and messages. Agents of different releases share
 * those, so the flags keep their names and values. In this feature, only this file and the schemas may name a flag; a
 * test in `tools/repository` checks that. The host stores `isRebuilt` with the data, and clears it.
 */
import type { ReplicaSpec } from "@coterie/rebalancer"
import type { ReplicaIntent } from "@coterie/rebalancer/replicas"

import type { Assignment, GroupIdentity, MembershipRecord, Records } from "../../records.ts"
import type { EndedIds, GroupSpec } from "../../RegistryEntry.ts"
import { isSame, keyOf, type Named, without } from "../Named.ts"
import type { LocalState } from "./ReplicaState.ts"

type Ids = ReadonlyArray<string>

// A replica's state at its node: the lists `intents` and `retired`. A replica is in at most one of them.

type StateLists = Pick<Records, "intents" | "retired">

/** Returns a function that gives the state of each of the node's replicas. */
export const decodeLocalStates = ({ intents, retired }: StateLists): ((replica: Named) => LocalState) => {
  const states = new Map<string, LocalState>()
  for (const one of retired) states.set(keyOf(one), { _tag: one.mayRun === true ? "Cancelled" : "Retired" })
  for (const one of intents) states.set(keyOf(one), { _tag: "Joining", stage: one.stage })
  return (replica) => states.get(keyOf(replica)) ?? { _tag: "Member" }
}

/** Advances a `Joining` replica to this stage. A withdrawn replica has no move, and becomes a `Member` again. */
export const toStage =
  (replica: Named, stage: ReplicaIntent["stage"]) =>
  ({ intents, retired }: StateLists): StateLists => {
    const intent = intents.find(isSame(replica))
    return {
      intents: intent === undefined ? intents : [...without(intents, replica), { ...intent, stage }],
      retired: without(retired, replica)
    }
  }

export const toRetired = (replica: Named) => withdraw(replica, undefined)

/** Ends a move. `orders.ts` says which state follows. */
export const toCancelled = (replica: Named, state: "Cancelled" | "Retired") => withdraw(replica, state === "Cancelled")

const withdraw =
  (replica: Named, mayRun: boolean | undefined) =>
  ({ intents, retired }: StateLists): StateLists => ({
    intents: without(intents, replica),
    retired: [...without(retired, replica), { ...replica, mayRun }]
  })

/**
 * Tells `nextReplicaStep` of the rebalancer that a replica needs no `Retire` order. A cancelled replica that the group
 * does not list must still get that order. It may look stopped only because it keeps crashing.
 */
export const encodeForStep = (state: LocalState | undefined, isStray: boolean) => ({
  isRetired: state?._tag === "Retired" || (state?._tag === "Cancelled" && !isStray)
})

// Whether a replica is barred from clients. In any state, the coordinator or the replica's own node can bar it.

type MaybeRecord = Partial<MembershipRecord> | undefined

/** Whether the coordinator last found the replica `Quarantined` or `Orphaned`, or took it for a leftover. */
export const isBarredByCoordinator = (record: MaybeRecord): boolean => record?.isDoubtful === true

export const encodeBar = (isSet: boolean) => ({ isDoubtful: isSet ? true : undefined })

/** Whether the replica's list of voters has changed in a way that no ordinary change explains (`updateRecord.ts`). */
export const hasVoterJump = (record: MaybeRecord): boolean => record?.hasJumped === true

export const encodeVoterJump = (isSet: boolean) => ({ hasJumped: isSet ? true : undefined })

/** An assignment that tells a node to forget a replica which its host no longer lists. It deletes no data. */
export const encodeForget = ({ group, name }: Named): Assignment => ({ group, name, hasEnded: true })

export const saysForget = (assignment: Assignment): boolean => assignment.hasEnded === true

// Rebuilds

/**
 * Whether the replica has replaced a broken or damaged one, and has not yet served for a day. If it breaks too, the
 * agents leave it to the operator. The host ends the probation.
 */
export const isOnProbation = ({ spec }: { readonly spec?: ReplicaSpec | undefined }): boolean =>
  spec?.isRebuilt === true

export const onProbation = (spec: ReplicaSpec): ReplicaSpec => ({ ...spec, isRebuilt: true })

// Recoveries and restores. Each gives its group a new id, and voids the earlier ids.

/** Whether an operator has begun this chain with a recovery or restore. */
export const beganWithRecovery = (identity: GroupIdentity | undefined): boolean => identity?.isRecovered === true

export const asRecovery = (identity: GroupIdentity): GroupIdentity => ({ ...identity, isRecovered: true })

/** Whether a recovery has copied this replica's data. A second recovery from it would lose all writes since. */
export const isRecoverySource = (record: MaybeRecord): boolean => record?.wasSource === true

export const asRecoverySource = (record: MembershipRecord): MembershipRecord => ({ ...record, wasSource: true })

/** The group's voided ids, oldest first. */
export const voidedIdsOf = (spec: GroupSpec | undefined): Ids => spec?.voided ?? []

/** Whether an earlier release has registered a recovery's id before it knew that the recovery would succeed. */
export const hasUnsettledRecovery = (spec: GroupSpec | undefined): boolean => spec?.isRecovering === true

/** The spec once the outcome of its recovery is known. */
export const withVoidedIds = (spec: GroupSpec, ids: Ids): GroupSpec => ({
  ...spec,
  voided: ids.length === 0 ? undefined : ids,
  isRecovering: undefined
})

/** The message that tells a node about ended ids. */
export const encodeEndedIds = (deletions: Omit<EndedIds, "voided">, voided: Ids): EndedIds => ({ ...deletions, voided })
