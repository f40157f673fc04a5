/** When the user's work of a shard counts as started. */
import { Context, Effect, Fiber } from "effect"

/** Tells the host that the work of this shard has started. */
export const WorkStarted = Context.Reference<Effect.Effect<unknown>>("@coterie/rebalancer/shards/WorkStarted", {
  defaultValue: () => Effect.void
})

/** Work may run for as long as the shard is owned, so it cannot be waited for. */
const startTime = "3 seconds"

/** The work has started when it returns, or when it has run for some time without a failure. */
export const reportingStart = <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  WorkStarted.use((started) =>
    // Not a race: the work stays in this fiber, so that the fibers which it forks outlive its return.
    Effect.acquireUseRelease(
      Effect.forkChild(Effect.interruptible(Effect.delay(started, startTime))),
      () => Effect.tap(work, started),
      Fiber.interrupt
    )
  )
