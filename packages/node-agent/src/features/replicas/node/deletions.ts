/**
 * The only place that has the host delete data. `model/core/lifecycle/mayDelete.ts` makes the proofs, and lists every
 * way to get here.
 */
import { Effect, FiberHandle } from "effect"

import { Failed, warnOf } from "../../../hosting/replicaFailure.ts"
import { type DeletionProof, proofByTombstone } from "../model/core/lifecycle/mayDelete.ts"
import { isSame, keyOf, without } from "../model/core/Named.ts"
import type { Records } from "../model/records.ts"
import type { EndedIds } from "../model/RegistryEntry.ts"
import type { LocalNode, LocalReplicas } from "./localReplicas.ts"

/**
 * Deletes a replica's data, and then its records. The records go last, so that after a crash or a failure they still
 * say what the data is, and the deletion can be proven again.
 */
export const deleteReplica = Effect.fnUntraced(function* (
  { ground, isRedundant, replica }: DeletionProof,
  { host, store }: Pick<LocalNode, "host" | "store">,
  local: LocalReplicas
) {
  // The proof of an order includes that the replica is not running.
  if (ground._tag !== "order") yield* host.stop(replica)
  yield* host.destroy(replica, { isReplaced: isRedundant })
  yield* Effect.logInfo("deleted a replica", {
    event: "replicas.delete",
    group: replica.group,
    replica: replica.name,
    ground: ground._tag,
    isRedundant
  })
  const left = yield* local.list

  const forget = ({ admitted, records = [] }: Records) => ({
    records: without(records, replica),
    admitted: admitted.filter((one) => left.some(({ group }) => group === one.group))
  })
  if (ground._tag !== "order")
    return yield* store.update((now) => ({
      ...forget(now),
      intents: without(now.intents, replica),
      retired: without(now.retired, replica)
    }))
  // The coordinator takes a success to mean that the replica is gone.
  if (left.some(isSame(replica)))
    return yield* new Failed({ message: `list() still shows ${replica.name} after destroy()` })
  yield* store.admit(ground.token, (now) => ({
    ...forget(now),
    retired: now.retired.filter((one) => left.some(isSame(one)))
  }))
})

/**
 * Returns a function that takes the registry's tombstones, and deletes their replicas in the background. Each of the
 * coordinator's polls repeats the tombstones, so a deletion that fails is tried again. It skips a group while
 * `isFounding` says that this node is building the group's first replica.
 */
export const makeTombstoneSweeper = Effect.fnUntraced(function* (
  node: LocalNode,
  local: LocalReplicas,
  isFounding: (group: string) => boolean
) {
  const sweeping = yield* FiberHandle.make()
  const remove = (proof: DeletionProof) =>
    deleteReplica(proof, node, local).pipe(
      Effect.catch(warnOf("a replica of a deleted group is still there")),
      Effect.annotateLogs({ group: proof.replica.group, replica: proof.replica.name })
    )
  const sweep = (tombstones: EndedIds) =>
    Effect.flatMap(local.list, (listed) => {
      const records = new Map(node.store.records().records?.map((record) => [keyOf(record), record]))
      const proofs = listed
        .filter(({ group }) => !isFounding(group))
        .flatMap((replica) => proofByTombstone(replica, records.get(keyOf(replica)), tombstones) ?? [])
      return Effect.forEach(proofs, remove, { concurrency: 4, discard: true })
    })
  return (tombstones: EndedIds): Effect.Effect<unknown> =>
    tombstones.deleted.length + tombstones.abandoned.length === 0
      ? Effect.void
      : FiberHandle.run(sweeping, Effect.ignore(sweep(tombstones)), { onlyIfMissing: true })
})

/**
 * Erases what the host still keeps of the group's deleted replicas, for `coterie group delete --purge`. It needs no
 * proof, because it touches only data that has passed through `deleteReplica`.
 */
export const purgeGroup = (
  { group, token }: { readonly group: string; readonly token: number },
  { host, store }: LocalNode
) => Effect.andThen(store.admit(token), host.purge(group))
