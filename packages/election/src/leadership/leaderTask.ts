/**
 * A leader's task as a layer. Nobody waits for its result, so nothing that the task does may end the campaign.
 *
 * A failed task first restarts on the same leader. Shards may share the election, and if a bug made every leader resign
 * at once, no coordinator would last long enough to place them.
 */
import { monotonicMillis } from "@coterie/membership"
import { Cause, Data, Effect, Fiber, Layer, type Scope } from "effect"

import { Election } from "../Election.ts"
import { campaign, healthyMillis } from "./campaign.ts"
import type { LeaderLease } from "./LeaderLease.ts"

/** With pauses of 1 s, 2 s, 4 s and so on, these take about a minute. */
const failuresMax = 7

class TaskKeepsFailing extends Data.TaggedError("TaskKeepsFailing")<{ readonly cause: unknown }> {
  override readonly message = `the leader's task has failed ${failuresMax} times in this term`
}

/**
 * Makes a layer that runs the task whenever this node leads, and interrupts it when the term ends.
 *
 * The task gets a `LeaderLease`, a scope that lasts for the term, and the layer's other services. If it returns, it
 * runs again in this node's next term. If it fails, has a defect or interrupts itself, that is logged, and it restarts
 * after a pause that doubles from 1 s. After seven failures in one term, the node resigns so that another can try.
 */
export const leaderTask = <E, R>(
  task: Effect.Effect<unknown, E, R>
): Layer.Layer<never, never, Election | Exclude<Exclude<Exclude<R, Scope.Scope>, LeaderLease>, Scope.Scope>> => {
  // In a fiber of its own, which it may interrupt. A resignation must wait for that fiber's finalizers too.
  const untilFailure = Effect.acquireUseRelease(
    Effect.forkChild(
      Effect.withErrorReporting(Effect.scoped(Effect.andThen(task, Effect.never)), { defectsOnly: true })
    ),
    Fiber.join,
    Fiber.interrupt
  ).pipe(Effect.sandbox, Effect.flip)
  const forTerm = Effect.gen(function* () {
    for (let failures = 1, quickFailures = 0; ; failures++) {
      const startMillis = yield* monotonicMillis
      const cause = yield* untilFailure
      if ((yield* monotonicMillis) - startMillis >= healthyMillis) quickFailures = 0
      // `campaign` would end after a defect, and would not resign after `LeadershipLost`.
      if (failures === failuresMax) return yield* new TaskKeepsFailing({ cause: Cause.squash(cause) })
      yield* Effect.logError("the leader's task failed, and restarts after a pause", cause)
      yield* Effect.sleep(1000 * 2 ** quickFailures++)
    }
  })
  // A missing `Election` must fail the layer, and not only the fiber.
  return Layer.effectDiscard(Effect.andThen(Election, Effect.forkScoped(campaign(forTerm))))
}
