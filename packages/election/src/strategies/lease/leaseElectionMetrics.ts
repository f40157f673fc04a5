/** Metrics and logs of a lease election. */
import { makeLoopMetrics, monotonicMillis, type NodeId } from "@coterie/membership"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect } from "effect"

import { makeElectionReporter, type OwnLeadership } from "../../leadership/electionMetrics.ts"
import type { LeaseStoreError } from "../../stores/LeaseStore.ts"
import type { LeaseAnswer } from "./core/leaseContenderState.ts"

/** Calls to the lease store: one iteration each, errors by the reason's name. */
export const leaseElectionLoop = makeLoopMetrics<LeaseStoreError["reason"]["_tag"]>("lease_election")

/**
 * Reports a lasting election until the scope closes. The tick of a job must not: its lease would count as a second
 * leader, and its end as the end of the loop.
 */
export const reportElection = Effect.fnUntraced(function* ({
  name,
  self
}: {
  readonly name: string
  readonly self: NodeId
}) {
  const reporter = makeElectionReporter(name)
  yield* Effect.andThen(leaseElectionLoop.register, reporter.start)
  yield* Effect.acquireRelease(leaseElectionLoop.running(true), () => leaseElectionLoop.running(false))
  let wasReachable: boolean | undefined
  return {
    own: (news: OwnLeadership) => reporter.own(self, news),
    reachable: (isReachable: boolean): Effect.Effect<void> => {
      if (isReachable === wasReachable) return Effect.void
      wasReachable = isReachable
      return reporter.set("quorum", isReachable ? 1 : 0)
    }
  }
})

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
