/**
 * A real clock that stands still while the event loop does. After a stall, Node fires its timers before it reads its
 * sockets, so a short deadline would pass although the answer has long arrived.
 */
import { clearTimeout, setInterval, setTimeout } from "node:timers"

import { Clock, Duration, Effect } from "effect"

/**
 * Runs a live test whose deadlines, leases and measured times leave out the stalls of a busy machine. The time of day
 * stays the machine's. Prefer `withVirtualTime`. This one is not for tests of what a stall does, nor for a deadline
 * that must pass before a timer that is not Effect's.
 */
export const withoutStalls = <A, E, R>(test: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.suspend(() => Effect.provideService(test, Clock.Clock, (shared ??= makeClock())))

/** One for the process, as a test's finalizers may still sleep after it has returned. */
let shared: Clock.Clock | undefined

const tickMillis = 10

/** The most that one turn of the event loop counts for. */
const turnNanosMax = 50_000_000n

/** The longest delay that `setTimeout` takes. */
const timerMillisMax = 2 ** 31 - 1

const makeClock = (): Clock.Clock => {
  const real = Clock.Clock.defaultValue()
  let tickedAt = real.monotonicTimeNanosUnsafe()
  let counted = tickedAt
  const countedAt = (nanos: bigint): bigint =>
    counted + (nanos - tickedAt < turnNanosMax ? nanos - tickedAt : turnNanosMax)
  const now = (): bigint => countedAt(real.monotonicTimeNanosUnsafe())
  setInterval(() => {
    const nanos = real.monotonicTimeNanosUnsafe()
    counted = countedAt(nanos)
    tickedAt = nanos
  }, tickMillis).unref()

  const sleep = (millis: number): Effect.Effect<void> =>
    Effect.callback((resume) => {
      const began = now()
      const wait = (left: number): NodeJS.Timeout => setTimeout(look, Math.min(left, timerMillisMax))
      const look = (): void => {
        const left = millis - Number(now() - began) / 1e6
        if (left > 0) timer = wait(left)
        else resume(Effect.void)
      }
      let timer = wait(millis)
      return Effect.sync(() => clearTimeout(timer))
    })

  return {
    currentTimeMillisUnsafe: () => real.currentTimeMillisUnsafe(),
    currentTimeMillis: real.currentTimeMillis,
    currentTimeNanosUnsafe: () => real.currentTimeNanosUnsafe(),
    currentTimeNanos: real.currentTimeNanos,
    monotonicTimeNanosUnsafe: now,
    monotonicTimeNanos: Effect.sync(now),
    sleep: (duration) =>
      Duration.isPositive(duration) && Duration.isFinite(duration)
        ? sleep(Duration.toMillis(duration))
        : real.sleep(duration)
  }
}
