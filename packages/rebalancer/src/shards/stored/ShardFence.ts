/** The fence of stored entities, for the user's own tables. */
import { Effect } from "effect"

import { ShardLease, ShardLost } from "../model/ShardLease.ts"
import type { EntityStoreFailed } from "./EntityRecords.ts"
import { EntityStore } from "./EntityStore.ts"
import { ShardClaim } from "./ShardClaim.ts"

/** The leases whose `run` has called `claim`. */
const claimed = new WeakSet<object>()

const claim: Effect.Effect<void, ShardLost | EntityStoreFailed, EntityStore | ShardLease> = Effect.gen(function* () {
  yield* (yield* ShardClaim.of(yield* EntityStore)).epoch
  claimed.add(yield* ShardLease)
})

const fenced: <A, E, R>(
  write: Effect.Effect<A, E, R>
) => Effect.Effect<A, E | ShardLost | EntityStoreFailed, R | EntityStore | ShardLease> = Effect.fnUntraced(
  function* (write) {
    // A claim at the first write would come after the reads that the write depends on.
    if (!claimed.has(yield* ShardLease))
      return yield* Effect.die(new Error("ShardFence.fenced needs ShardFence.claim at the start of run"))
    const records = yield* EntityStore
    const shard = yield* ShardClaim.of(records)
    if ((yield* records.transaction) === undefined) yield* shard.epoch
    let isAdmitted = false
    const admitted = Effect.suspend(() => {
      isAdmitted = true
      return write
    })
    return yield* Effect.tapError(records.fenced(shard.owner, admitted), (error) =>
      Effect.sync(() => (!isAdmitted && error instanceof ShardLost ? shard.doubt() : undefined))
    )
  }
)

/** Refuses the writes of a shard's former owners to your own tables, in the database of `EntityStore`. */
export const ShardFence = {
  /**
   * Call it at the start of `run`, before you read. It waits for the transactions of earlier owners, and refuses their
   * later ones. Fails with `ShardLost` if the shard has a newer owner.
   */
  claim,
  /**
   * Runs an effect in a transaction of the store's `SqlClient`, or in a savepoint of yours. Fails with `ShardLost`
   * instead if the shard has a newer owner. PostgreSQL rolls the transaction back if it pauses for 5 s.
   */
  fenced
} as const
