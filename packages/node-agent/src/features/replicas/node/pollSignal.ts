/** Lets the parts of a node run after each poll of its replicas, so that they need no timers of their own. */
import { Duration, Effect, Latch, type Scope } from "effect"

export interface PollSignal {
  /**
   * Waits for the next poll. A host or a replica that hangs must not stop all work, so it waits little more than an
   * interval.
   */
  readonly nextPoll: Effect.Effect<unknown>
  /** Runs the work after each `nextPoll`, until the scope closes. Work that is slow skips polls, and delays no other. */
  readonly afterEachPoll: (work: Effect.Effect<unknown>) => Effect.Effect<unknown, never, Scope.Scope>
}

export const makePollSignal = (
  interval: () => Duration.Duration
): PollSignal & { readonly announce: Effect.Effect<unknown> } => {
  const latch = Latch.makeUnsafe()
  const nextPoll = Effect.suspend(() => Effect.timeoutOption(latch.await, Duration.times(interval(), 1.1)))
  return {
    announce: latch.release,
    nextPoll,
    afterEachPoll: (work) => Effect.forkScoped(Effect.forever(Effect.andThen(nextPoll, work)))
  }
}
