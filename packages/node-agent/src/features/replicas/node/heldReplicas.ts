/**
 * A restore stops a group's old replicas before its commit. The node records that first, so that any coordinator can
 * let them run again.
 */
import { Effect } from "effect"

import { Failed } from "../../../runtime/replicaFailure.ts"
import { decodeLocalStates } from "../model/core/lifecycle/codec.ts"
import { mayResume } from "../model/core/lifecycle/mustStop.ts"
import { isSame, type Named } from "../model/core/Named.ts"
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
  if (replica === undefined) return
  const records = store.records()
  const isHeld = records.held?.some((one) => one.id !== id && isSame(one)(named)) === true
  const state = decodeLocalStates(records)(replica)
  if (mayResume(replica, { ends: ended.ends, isHeld, state })) yield* host.resume(replica)
})
