/** Runs a leader's work in a loop: wait for leadership, run the work, and resign when the work fails. */
import { refuseUnknown } from "@coterie/membership/internal/options"
import { Cause, Effect, Metric, Schedule, Schema } from "effect"

import { Election } from "../Election.ts"
import { LeadershipLost } from "./LeaderLease.ts"

const failures = Metric.counter("election_leader_work_failures_total", {
  description: "Times that campaign gave up leadership because the work failed",
  incremental: true
})

/** Work that ran for this long was healthy: its failure does not count with earlier ones. */
export const healthyMillis = 60_000

/** One second, doubling up to a minute, with jitter so that nodes do not retry at the same time. */
const backOffAfter = (failuresInARow: () => number) =>
  Schedule.forever.pipe(
    Schedule.modifyDelay(() => Effect.sync(() => Math.min(60_000, 1000 * 2 ** (failuresInARow() - 1)))),
    Schedule.jittered
  )

/**
 * Runs the effect whenever this node leads, until it succeeds. After losing leadership, it campaigns again immediately.
 *
 * When the effect fails, the failure is logged and counted, and the node resigns so that another member can lead. The
 * next campaign waits 1 s, doubling up to 1 min with jitter; a run of a minute resets the wait. `backOff` replaces this
 * schedule; when it ends, the last failure is the result.
 *
 * A defect also makes the node resign, but ends the campaign, as does an effect that interrupts itself. The node may
 * then lead again without running the effect, so use `leaderTask` for work that runs in the background.
 */
export const campaign = Effect.fn("campaign")(function* <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  options: { readonly backOff?: Schedule.Schedule<unknown> } = {}
) {
  yield* refuseUnknown("campaign", ["backOff"], options)
  const election = yield* Election
  let failuresInARow = 0
  const watched = Effect.gen(function* () {
    yield* Effect.sync(() => (failuresInARow = 0)).pipe(Effect.delay(healthyMillis), Effect.forkChild)
    return yield* effect
  })
  const served = election.whileLeader(watched).pipe(Effect.retry({ while: isLost }))
  const giveUp = (cause: Cause.Cause<unknown>) =>
    Effect.logError("the leader's work failed, so this node resigns", cause).pipe(
      Effect.andThen(Metric.update(failures, 1)),
      Effect.andThen(Effect.sync(() => failuresInARow++)),
      Effect.andThen(Effect.ignore(election.resign))
    )
  return yield* served.pipe(
    Effect.tapCause((cause) => (Cause.hasInterruptsOnly(cause) ? Effect.void : giveUp(cause))),
    Effect.retry(options.backOff ?? backOffAfter(() => failuresInARow))
  )
})

const isLost = Schema.is(LeadershipLost)
