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
}

/** Runs until it is interrupted. */
export const keepPolling = Effect.fnUntraced(function* (node: Polled, interval: Duration.Duration) {
  const clock = yield* Clock.Clock
  const leaseNow = yield* leaseTimeReader
  const intervalMillis = Duration.toMillis(interval)

  // One long timer would not do: timers stand still while the machine is suspended, and a lease does not.
  const rest = Effect.callback<void>((resume) => {
    const check = (nowMillis: number): void => {
      if (leaseNow() < node.restsUntilMillis()) alarm.set(nextBeat(nowMillis, intervalMillis))
      else {
        alarm.clear()
        resume(Effect.void)
      }
    }
    const alarm = makeAlarm(clock, check)
    check(monotonicMillisOf(clock))
    return Effect.sync(alarm.clear)
  })
  return yield* rest.pipe(Effect.andThen(node.poll), Effect.delay(interval), Effect.forever, keepRunning("election"))
})
