/** Metrics and logs about the store of a lease election. */
import { makeLoopMetrics, monotonicMillis } from "@coterie/membership"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect } from "effect"

import type { LeaseStoreError } from "../../stores/LeaseStore.ts"
import type { LeaseAnswer } from "./core/leaseContenderState.ts"

/** Calls to the lease store: one iteration each, errors by the reason's name. */
export const leaseElectionLoop = makeLoopMetrics<LeaseStoreError["reason"]["_tag"]>("lease_election")

/**
 * Counts failed calls, and logs an outage when it begins, seldom while it lasts, and when it ends. A store that is full
 * or read-only still answers reads, so only a write ends an outage of writes. An outage ends after `ttlMillis` without
 * a failure, so that a flapping store is one outage.
 */
export const makeStoreReporter = (name: string, ttlMillis: number) => {
  let outage: { readonly id: number; lastMillis: number; awaitsWrite: boolean } | undefined
  return {
    failed: Effect.fnUntraced(function* (error: LeaseStoreError) {
      const nowMillis = yield* monotonicMillis
      outage ??= { id: nowMillis, lastMillis: nowMillis, awaitsWrite: false }
      outage.lastMillis = nowMillis
      outage.awaitsWrite ||= error.operation !== "read"
      yield* leaseElectionLoop.failed(error.reason._tag)
      yield* Effect.logWarning(failing, { reason: error.message, ...likelyCause(error) }).pipe(
        logSeldom(`lease store: ${name} ${outage.id} ${error.reason._tag}`)
      )
    }),
    answered: Effect.fnUntraced(function* ({ _tag }: LeaseAnswer) {
      if (outage === undefined) return
      if (_tag === "Taken" || _tag === "Done") outage.awaitsWrite = false
      if (outage.awaitsWrite || (yield* monotonicMillis) - outage.lastMillis < ttlMillis) return
      outage = undefined
      yield* Effect.logInfo("the lease store answers again")
    })
  }
}

const failing = "calls to the lease store are failing, so this node cannot take or renew the lease"

/**
 * The lease has connections of its own. Where they wait or are turned away, the program's other connections have often
 * filled a pool.
 */
const likelyCause = ({ message, reason, store }: LeaseStoreError) =>
  store === "postgres" && (reason._tag === "TimedOut" || turnedAway.test(message))
    ? {
        likelyCause:
          "if PostgreSQL is up, a connection pool such as PgBouncer's is full, or max_connections is reached. Give the lease a direct connection or a pool of its own"
      }
    : {}

const turnedAway = /timeout|too many|connection slots|no more connections/i

/** Warns that no node leads until the store's epochs have risen above those that were given out before. */
export const warnOfOldStore = (
  system: string,
  epochs: {
    readonly epoch: number
    readonly highestEpoch: number
  }
): Effect.Effect<void> =>
  Effect.logWarning(
    "the lease store gave a token that is not above an earlier one, as after a restore, so no node leads until its tokens have risen again" +
      (system === "etcd" ? "; restore etcd with --bump-revision" : ""),
    {
      token: epochs.epoch,
      highestToken: epochs.highestEpoch,
      epoch: epochs.epoch,
      highestEpoch: epochs.highestEpoch
    }
  )
