/**
 * Time in which this process could not read its sockets, because it was throttled, stopped or busy. A response may be
 * waiting there, so such time must not count against an engine's timeouts.
 */
import { monotonicMillisOf } from "@coterie/membership"
import { Clock, Context, Duration, Effect } from "effect"

const tickMillis = 10

/** A longer gap between two ticks is a stall. */
const gapMillisMax = 30

/** How much time has passed, and for how much of it the process was stalled. */
export interface Stalls {
  readonly elapsedMillis: number
  readonly stalledMillis: number
}

/** On virtual time, a stall of the process takes no time. */
const isReal = (clock: Clock.Clock): boolean => clock === Context.get(Context.empty(), Clock.Clock)

/** Counts the stalls while `use` runs, and tells it how to read them. */
export const withStalls = <A, E, R>(use: (stalls: () => Stalls) => Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(
    Clock.clockWith((clock) => Effect.sync(() => countStalls(clock))),
    ({ read }) => use(read),
    ({ stop }) => Effect.sync(stop)
  )

const countStalls = (clock: Clock.Clock) => {
  const startMillis = monotonicMillisOf(clock)
  let lastMillis = startMillis
  let stalledMillis = 0
  let isCounting = isReal(clock)
  const read = (): Stalls => {
    const nowMillis = monotonicMillisOf(clock)
    if (isCounting && nowMillis - lastMillis > gapMillisMax) stalledMillis += nowMillis - lastMillis - tickMillis
    lastMillis = nowMillis
    return { elapsedMillis: nowMillis - startMillis, stalledMillis }
  }
  // oxlint-disable-next-line no-restricted-globals -- It runs only on the real clock, and must cost little.
  const ticks = isCounting ? setInterval(read, tickMillis).unref() : undefined
  // A fiber that keeps a connection open may go on reading the clock.
  const stop = () => {
    clearInterval(ticks)
    isCounting = false
  }
  return { read, stop }
}

/** Whether the process was stalled most of the time, and for longer than a healthy engine takes to respond. */
export const isStarved = ({ elapsedMillis, stalledMillis }: Stalls): boolean =>
  stalledMillis > Math.max(500, elapsedMillis / 2)

/** Runs the effect on a monotonic clock that stands still during stalls. Timers of client libraries are not affected. */
export const onRunningTime = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Clock.clockWith((clock) =>
    isReal(clock)
      ? withStalls((stalls) => Effect.provideService(effect, Clock.Clock, runningClock(clock, stalls)))
      : effect
  )

const runningClock = (clock: Clock.Clock, stalls: () => Stalls): Clock.Clock => {
  const startNanos = clock.monotonicTimeNanosUnsafe()
  const ranMillis = () => {
    const { elapsedMillis, stalledMillis } = stalls()
    return elapsedMillis - stalledMillis
  }
  const monotonicTimeNanosUnsafe = () => startNanos + BigInt(Math.round(ranMillis() * 1e6))
  const sleepUntil = (endMillis: number): Effect.Effect<void> =>
    Effect.flatMap(clock.sleep(Duration.millis(Math.ceil(endMillis - ranMillis()))), () =>
      ranMillis() < endMillis ? sleepUntil(endMillis) : Effect.void
    )
  return {
    currentTimeMillis: clock.currentTimeMillis,
    currentTimeMillisUnsafe: () => clock.currentTimeMillisUnsafe(),
    currentTimeNanos: clock.currentTimeNanos,
    currentTimeNanosUnsafe: () => clock.currentTimeNanosUnsafe(),
    monotonicTimeNanos: Effect.sync(monotonicTimeNanosUnsafe),
    monotonicTimeNanosUnsafe,
    sleep: (duration) => Effect.suspend(() => sleepUntil(ranMillis() + Duration.toMillis(duration)))
  }
}
