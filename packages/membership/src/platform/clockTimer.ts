/** One call after a delay, on any clock. */
import { Clock, Context, Duration, Effect } from "effect"

const systemClock = Context.get(Context.empty(), Clock.Clock)

/** Node fires a longer timer at once. */
const timerMillisMax = 2 ** 31 - 1

/** Calls `wake` after `millis`, unless the returned function is called first. `wake` must not throw. */
export const startTimer = (clock: Clock.Clock, millis: number, wake: () => void): (() => void) => {
  if (clock === systemClock && millis > 0 && millis <= timerMillisMax) {
    // The system clock would set this same timer. Alarms ring ten times a second at rest, so a fiber for each adds up.
    // oxlint-disable-next-line eslint/no-restricted-globals
    const timer = setTimeout(wake, millis)
    return () => clearTimeout(timer)
  }
  const sleeper = Effect.runFork(Effect.map(clock.sleep(Duration.millis(millis)), wake))
  return () => sleeper.interruptUnsafe()
}
