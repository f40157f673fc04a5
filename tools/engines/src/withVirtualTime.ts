/** A `TestClock` that advances by itself. */
import { Clock, Duration, Effect, type Scope } from "effect"
import { TestClock } from "effect/testing"

import { skipIdleTime } from "./skipIdleTime.ts"

/**
 * Runs the body of an `it.effect`, and skips ahead to the next sleep whenever the process is idle. Work takes no time,
 * so a busy machine lets no deadline pass, and waiting costs almost none. The clock starts at the machine's time of
 * day. The test may use files and its own sockets, but must not wait for another process, or for a timer that is not
 * Effect's.
 */
export const withVirtualTime = <A, E, R>(test: Effect.Effect<A, E, R>): Effect.Effect<A, E, Exclude<R, Scope.Scope>> =>
  TestClock.testClockWith((clock) =>
    Effect.gen(function* () {
      yield* clock.setTime(yield* clock.withLive(Clock.currentTimeMillis))
      yield* skipIdleTime(clock)
      // The test's finalizers sleep too, so its scope closes first.
      return yield* Effect.scoped(Effect.provideService(test, Clock.Clock, inWholeMillis(clock)))
    }).pipe(Effect.scoped)
  )

/** A real time of day has no fractions, and schemas rely on that. */
const inWholeMillis = (clock: TestClock.TestClock): TestClock.TestClock => ({
  ...clock,
  sleep: (duration) => clock.sleep(Duration.millis(Math.ceil(Duration.toMillis(duration))))
})
