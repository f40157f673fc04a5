/**
 * A node removes its replicas of deleted groups. It recognizes them by the id that its host keeps with the data, never
 * by a name.
 */
import type { Replica } from "@coterie/rebalancer"
import { Effect, FiberHandle } from "effect"

import { warnOf } from "../../../runtime/replicaFailure.ts"
import { isDeleted } from "../model/core/groupIds.ts"
import { keyOf, without } from "../model/core/membershipRecord.ts"
import type { EndedIds } from "../model/RegistryEntry.ts"
import type { LocalNode, LocalReplicas } from "./localReplicas.ts"

/** `isBusy` says whether the group's first replica is still being built. */
export const makeDeleter = Effect.fnUntraced(function* (
  node: LocalNode,
  local: LocalReplicas,
  isBusy: (group: string) => boolean
) {
  const sweeping = yield* FiberHandle.make()
  const remove = (replica: Replica) =>
    removeReplica(replica, node, local).pipe(
      Effect.andThen(Effect.logInfo("a replica of a deleted group was removed")),
      Effect.catch(warnOf("a replica of a deleted group is still there")),
      Effect.annotateLogs({ event: "replicas.delete", group: replica.group, replica: replica.name })
    )
  const sweep = (ids: EndedIds) =>
    Effect.flatMap(local.list, (listed) => {
      const records = new Map(node.store.records().records?.map((record) => [keyOf(record), record]))
      const doomed = listed.filter(
        (one) => !isBusy(one.group) && isDeleted({ ...one, record: records.get(keyOf(one)) }, ids)
      )
      return Effect.forEach(doomed, remove, { concurrency: 4, discard: true })
    })
  // Each of the coordinator's polls repeats the ids, so a failure is tried again.
  return (ids: EndedIds): Effect.Effect<unknown> =>
    ids.deleted.length + ids.abandoned.length === 0
      ? Effect.void
      : FiberHandle.run(sweeping, Effect.ignore(sweep(ids)), { onlyIfMissing: true })
})

/** The records go last: until the data is gone, they show that the replica was ready. */
export const removeReplica = Effect.fnUntraced(function* (
  replica: Replica,
  { host, store }: LocalNode,
  local: LocalReplicas,
  isReplaced: boolean = false
) {
  yield* host.stop(replica)
  yield* host.destroy(replica, { isReplaced })
  const left = yield* local.list

  yield* store.update(({ admitted, intents, records = [], retired }) => ({
    intents: without(intents, replica),
    retired: without(retired, replica),
    records: without(records, replica),
    admitted: admitted.filter((one) => left.some(({ group }) => group === one.group))
  }))
})
