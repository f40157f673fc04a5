/** A leader's task as a layer. Nobody waits for its result, so nothing that the task does may end the campaign. */
import { Cause, Effect, Fiber, Layer, type Scope } from "effect"

import { Election } from "../Election.ts"
import { campaign } from "./campaign.ts"
import type { LeaderLease } from "./LeaderLease.ts"

/**
 * Makes a layer that runs the task whenever this node leads, and interrupts it when the term ends.
 *
 * The task gets a `LeaderLease`, a scope that lasts for the term, and the layer's other services. If it returns, it
 * runs again in this node's next term. If it fails, has a defect or interrupts itself, the node logs that and resigns,
 * and tries again after a pause that grows from 1 s to 1 min.
 */
export const leaderTask = <E, R>(
  task: Effect.Effect<unknown, E, R>
): Layer.Layer<never, never, Election | Exclude<Exclude<Exclude<R, Scope.Scope>, LeaderLease>, Scope.Scope>> => {
  const forTerm = Effect.scoped(Effect.andThen(task, Effect.never)).pipe(
    // In a fiber of its own, which it may interrupt.
    Effect.forkChild,
    Effect.flatMap(Fiber.join),
    Effect.catchCause((cause) => Effect.failCause(asFailure(cause)))
  )
  // A missing `Election` must fail the layer, and not only the fiber.
  return Layer.effectDiscard(Effect.andThen(Election, Effect.forkScoped(campaign(forTerm))))
}

/** `campaign` tries again only if the cause has nothing but failures. */
const asFailure = (cause: Cause.Cause<unknown>): Cause.Cause<unknown> =>
  Cause.hasInterruptsOnly(cause)
    ? Cause.fail(new Error("the task interrupted itself"))
    : Cause.fromReasons(
        cause.reasons
          .filter((reason) => !Cause.isInterruptReason(reason))
          .map((reason) => (Cause.isDieReason(reason) ? Cause.makeFailReason(reason.defect) : reason))
      )
