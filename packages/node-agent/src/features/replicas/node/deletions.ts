/** A node removes its replicas of deleted groups. It recognizes them by the id that its host keeps with the data, never by a name. */
import type { Replica } from "@coterie/rebalancer"
import { Effect, FiberHandle } from "effect"

import { isDeleted } from "../model/core/groupIds.ts"
import { keyOf } from "../model/core/membershipRecord.ts"
import type { DeletedIds } from "../model/RegistryEntry.ts"
import type { LocalNode, LocalReplicas } from "./localReplicas.ts"

/** `isBusy` says whether the group's first replica is still being built. */
export const makeDeleter = Effect.fnUntraced(function* (
  node: LocalNode,
  local: LocalReplicas,
  isBusy: (group: string) => boolean
) {
  let known: DeletedIds = { deleted: [], abandoned: [] }
  const sweeping = yield* FiberHandle.make()
  const remove = (replica: Replica) =>
    removeReplica(replica, node, local).pipe(
      Effect.andThen(Effect.logInfo("a replica of a deleted group was removed")),
      Effect.catch((detail) => Effect.logWarning("a replica of a deleted group is still there", { detail })),
      Effect.annotateLogs({ event: "replicas.delete", group: replica.group, replica: replica.name })
    )
  const sweep = Effect.flatMap(local.list, (listed) => {
    const records = new Map(node.store.records().records?.map((record) => [keyOf(record), record]))
    const doomed = listed.filter(
      (one) => !isBusy(one.group) && isDeleted({ ...one, record: records.get(keyOf(one)) }, known)
    )
    return Effect.forEach(doomed, remove, { concurrency: 4, discard: true })
  })
  return {
    known: () => known,
    /** Each of the coordinator's polls repeats the ids, so a failure is tried again. */
    hear: (ids: DeletedIds): Effect.Effect<unknown> =>
      Effect.suspend(() => {
        known = {
          deleted: latest(known.deleted, ids.deleted),
          abandoned: latest(known.abandoned, ids.abandoned)
        }
        return ids.deleted.length + ids.abandoned.length === 0
          ? Effect.void
          : FiberHandle.run(sweeping, Effect.ignore(sweep), { onlyIfMissing: true })
      })
  }
})

/** An order to prepare a replica may arrive after its group's deletion has ended, so a node remembers this many further ids. */
const endedMax = 256

const latest = (before: ReadonlyArray<string>, now: ReadonlyArray<string>): ReadonlyArray<string> =>
  now.length === 0 ? before : [...before.filter((id) => !now.includes(id)).slice(-endedMax), ...now]

/** The records go last: until the data is gone, they show that the replica was ready. */
export const removeReplica = Effect.fnUntraced(function* (
  replica: Replica,
  { host, store }: LocalNode,
  local: LocalReplicas
) {
  yield* host.stop(replica)
  yield* host.destroy(replica, { isReplaced: false })
  const left = yield* local.list
  const others = <A extends Pick<Replica, "group" | "name">>(all: ReadonlyArray<A>) =>
    all.filter((one) => keyOf(one) !== keyOf(replica))
  yield* store.update(({ admitted, intents, records = [], retired }) => ({
    intents: others(intents),
    retired: others(retired),
    records: others(records),
    admitted: admitted.filter((one) => left.some(({ group }) => group === one.group))
  }))
})
