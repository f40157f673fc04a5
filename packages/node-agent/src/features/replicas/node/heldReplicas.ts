/**
 * A restore stops a group's old replicas before its commit. The node records that first, so that any coordinator can
 * let them run again.
 */
import { Effect } from "effect"

import { Failed } from "../../../runtime/replicaFailure.ts"
import { endOf } from "../model/core/groupIds.ts"
import { isSame, type Named } from "../model/core/membershipRecord.ts"
import type { HoldRequest, RecoveryOutcome } from "../model/nodeCalls.ts"
import type { LocalNode, LocalReplicas } from "./localReplicas.ts"

export const holdReplica = Effect.fnUntraced(function* (
  { token, ...hold }: HoldRequest,
  { host, store }: LocalNode,
  local: LocalReplicas
) {
  const replica = (yield* local.list).find(isSame(hold))
  if (replica === undefined) return yield* new Failed({ message: `list() omits ${hold.name} of group ${hold.group}` })
  yield* store.admit(token, ({ held = [] }) => ({ held: [...held, hold] }))
  yield* host.stop(replica)
})

export const releaseReplicas = Effect.fnUntraced(function* (
  { id, isCommitted }: RecoveryOutcome,
  node: LocalNode,
  local: LocalReplicas
) {
  const { held = [] } = node.store.records()
  const own = held.filter((one) => one.id === id)
  const others = held.filter((one) => one.id !== id)
  if (own.length === 0) return
  if (!isCommitted) for (const replica of own) yield* resumeReplica(replica, id, node, local)
  yield* node.store.update(() => ({ held: others }))
})

/** Lets a replica run again that was stopped for the sake of this id, unless it must stay stopped for another reason. */
export const resumeReplica = Effect.fnUntraced(function* (
  named: Named,
  id: string,
  { ended, host, store }: LocalNode,
  local: LocalReplicas
) {
  const replica = (yield* local.list).find(isSame(named))
  const { held = [], retired } = store.records()
  const stopped = [...retired.filter(({ mayRun }) => mayRun !== true), ...held.filter((one) => one.id !== id)]
  if (replica && endOf(replica, ended.ends) === undefined && !stopped.some(isSame(named))) yield* host.resume(replica)
})
