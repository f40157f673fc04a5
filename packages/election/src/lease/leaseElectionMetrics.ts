/** Metrics and logs about the store of a lease election. */
import { makeLoopMetrics } from "@coterie/membership"
import { Effect } from "effect"

import type { LeaseStoreError } from "../LeaseStore.ts"

/** Calls to the lease store: one iteration each, errors by the reason's name. */
export const leaseElectionLoop = makeLoopMetrics<LeaseStoreError["reason"]["_tag"]>("lease_election")

/** Counts failed calls. Logs only when a problem with the store begins, changes or ends. */
export const makeStoreReporter = () => {
  let problem: LeaseStoreError["reason"]["_tag"] | undefined
  return Effect.fnUntraced(function* (error: LeaseStoreError | undefined) {
    const before = problem
    problem = error?.reason._tag
    if (error !== undefined) yield* leaseElectionLoop.failed(error.reason._tag)
    if (problem === before) return
    yield* error === undefined
      ? Effect.logInfo("the lease store answers again")
      : Effect.logWarning(
          "calls to the lease store are failing, so this node cannot take or renew the lease",
          {
            reason: error.message
          }
        )
  })
}

/** Warns that no node leads until the store's epochs have risen above those that were given out before. */
export const warnOfOldStore = (epochs: {
  readonly epoch: number
  readonly highestEpoch: number
}): Effect.Effect<void> =>
  Effect.logWarning(
    "the lease store was restored to an earlier state, so no node leads until its epochs have risen again; restore etcd with --bump-revision",
    { epoch: epochs.epoch, highestEpoch: epochs.highestEpoch }
  )
