/** What a lease election reports of its store. */
import { makeLoopMetrics } from "@coterie/membership"
import { Effect } from "effect"

import type { LeaseStoreError } from "../LeaseStore.ts"

/** Calls to the lease store: one iteration each, errors by the reason's name. */
export const leaseElectionLoop = makeLoopMetrics<LeaseStoreError["reason"]["_tag"]>("lease_election")

/** Counts the calls that failed, and tells when trouble with the store begins, becomes another, or ends: not at every call. */
export const makeStoreReporter = () => {
  let trouble: LeaseStoreError["reason"]["_tag"] | undefined
  return Effect.fnUntraced(function* (error: LeaseStoreError | undefined) {
    const before = trouble
    trouble = error?.reason._tag
    if (error !== undefined) yield* leaseElectionLoop.failed(error.reason._tag)
    if (trouble === before) return
    yield* error === undefined
      ? Effect.logInfo("the lease store answers again")
      : Effect.logWarning("the lease store does not do its calls, and without it nobody leads", {
          reason: error.message
        })
  })
}

/** Warns that no node leads until the store's epochs have risen above those that were given out before. */
export const warnOfOldStore = (epochs: {
  readonly epoch: number
  readonly highestEpoch: number
}): Effect.Effect<void> =>
  Effect.logWarning(
    "the lease store was put back in time, so nobody leads until its epochs have risen again; restore etcd with --bump-revision",
    { epoch: epochs.epoch, highestEpoch: epochs.highestEpoch }
  )
