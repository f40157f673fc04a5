/** Limits a wait in a finalizer. */
import { Clock, Context, Duration, Effect } from "effect"

const systemClock = Context.get(Context.empty(), Clock.Clock)

/**
 * A clock has stopped if it shows the same time at this many polls in a row. One long timer would take a stall of the
 * process for that.
 */
const polls = { count: 20, interval: Duration.millis(50) }

/** The time at which each clock was found stopped, so that the next layer need not wait as long. */
const stoppedAt = new WeakMap<Clock.Clock, number>()

/**
 * Waits for the effect until the limit, or until the clock stops. Nothing advances a `TestClock` once the test's body
 * has ended.
 */
export const closingTimeout =
  (limit: Duration.Input) =>
  <E, R>(effect: Effect.Effect<unknown, E, R>): Effect.Effect<void, E, R> =>
    Clock.clockWith((clock) => {
      const limited = Effect.asVoid(Effect.timeoutOption(effect, limit))
      return clock === systemClock ? limited : Effect.raceFirst(limited, untilStopped(clock))
    })

const untilStopped = Effect.fnUntraced(function* (clock: Clock.Clock) {
  let unchanged = 0
  do {
    const before = clock.currentTimeMillisUnsafe()
    yield* systemClock.sleep(polls.interval)
    unchanged = clock.currentTimeMillisUnsafe() === before ? unchanged + 1 : 0
    if (unchanged === polls.count) stoppedAt.set(clock, before)
  } while (stoppedAt.get(clock) !== clock.currentTimeMillisUnsafe())
})
