/**
 * The store remembers the number of shards of each kind of a `ShardCluster`, in the record `CLUSTER.shards.KIND`. A
 * note would not do: only the leader may write one, and the leader need not have the kind.
 */
import type { LeaseStore } from "@coterie/election"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { type Duration, Effect, Schedule } from "effect"

import { checkShardCount, otherCount, type ShardCount } from "./shardCount.ts"
import { agree } from "./storeSecret.ts"

/** With dots, so that a Role of Kubernetes can name its Lease. */
const recordOf = (cluster: string, { name }: ShardCount): string => `${cluster}.shards.${name}`

/**
 * Stores the number if the store has none, and fails with `OptionInvalid` if it has another. Waits while the store is
 * down.
 */
export const agreeOnCount = (store: LeaseStore["Service"], cluster: string, kind: ShardCount) =>
  Effect.gen(function* () {
    const record = recordOf(cluster, kind)
    // `runShards` may have run these shards under this name.
    if (kind.name === cluster && (yield* store.read(record)) === undefined) yield* checkShardCount(store, kind)
    const agreed = yield* agree(store, record, (stored) => stored ?? String(kind.shards))
    if (![kind.shards, kind.previousShards].includes(Number(agreed))) return yield* otherCount(kind, agreed)
  }).pipe(
    Effect.tapErrorTag("LeaseStoreError", ({ message }) =>
      Effect.logWarning(waits, { name: kind.name, reason: message }).pipe(logSeldom(`number of shards: ${kind.name}`))
    ),
    Effect.retry({ while: ({ _tag }) => _tag === "LeaseStoreError", schedule: Schedule.spaced("200 millis") }),
    Effect.catchTag("LeaseStoreError", Effect.die)
  )

const waits = "these shards cannot start until the store has confirmed their number"

/**
 * Replaces the previous number, and writes the number back whenever the store has lost it, also if a process with
 * another number was quicker. Run it only once a coordinator has accepted the number, or a process that the others
 * refuse would lock them out at their next start.
 */
export const keepCount = (
  store: LeaseStore["Service"],
  cluster: string,
  kind: ShardCount,
  every: Duration.Duration
): Effect.Effect<unknown> =>
  agree(store, recordOf(cluster, kind), () => String(kind.shards)).pipe(
    // The election reports problems with the store.
    Effect.ignore,
    Effect.repeat(Schedule.spaced(every))
  )
