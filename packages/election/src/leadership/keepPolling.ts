/** Polls an election regularly, except while it rests. */
import { monotonicMillisOf } from "@coterie/membership"
import { makeAlarm, nextBeat } from "@coterie/membership/internal/alarm"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Clock, Duration, Effect } from "effect"

import { leaseTimeReader } from "./SuspendClock.ts"

export interface Polled {
  readonly poll: Effect.Effect<void>
  /** No poll is needed before this time, by the lease clock. */
  readonly restsUntilMillis: () => number
  readonly isHolder: () => boolean
  /** Sets the function to call after each event, which may have changed the other two. */
  readonly afterEvents: (listener: (() => void) | undefined) => void
}

/** Runs until it is interrupted. */
export const keepPolling = Effect.fnUntraced(function* (node: Polled, interval: Duration.Duration) {
  const clock = yield* Clock.Clock
  const leaseNow = yield* leaseTimeReader
  const intervalMillis = Duration.toMillis(interval)

  const rest = Effect.callback<void>((resume) => {
    const setAlarm = (): void => {
      // Timers stand still while the machine is suspended, and a lease does not. A follower can wait for its next beat.
      const sleepMillis = node.isHolder() ? 0 : Math.max(0, node.restsUntilMillis() - leaseNow() - intervalMillis)
      alarm.set(nextBeat(monotonicMillisOf(clock) + sleepMillis, intervalMillis))
    }
    const stop = (): void => {
      node.afterEvents(undefined)
      alarm.clear()
    }
    const check = (): void => {
      if (leaseNow() < node.restsUntilMillis()) return setAlarm()
      stop()
      resume(Effect.void)
    }
    const alarm = makeAlarm(clock, check)
    node.afterEvents(setAlarm)
    check()
    return Effect.sync(stop)
  })
  return yield* rest.pipe(Effect.andThen(node.poll), Effect.delay(interval), Effect.forever, keepRunning("election"))
})
