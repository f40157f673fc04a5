/**
 * Timers without fibers, for loops and deadlines that run all the time. All alarms on one clock share one timer.
 *
 * An idle node resets its alarm three times a second, mostly to a later time, and a new timer each time would cost more
 * than the work itself. Waking too early is harmless, so only an earlier time replaces the timer.
 */
import { type Clock, Context, Effect, Fiber } from "effect"

import { startTimer } from "./clockTimer.ts"
import { monotonicMillisOf } from "./monotonicMillis.ts"

/** The alarm of one loop or deadline. */
export interface Alarm {
  /**
   * Rings once, at this monotonic time in ms or as soon after it as the process can; infinity is never. Replaces the
   * time before.
   */
  readonly set: (atMillis: number) => void
  /** Like `set`, this many ms from now. */
  readonly setIn: (millis: number) => void
  /** Never rings again unless it is set again. */
  readonly clear: () => void
}

/**
 * An alarm that is not set. `ring` gets the monotonic time of waking. A `ring` that throws is logged, and the others
 * still ring.
 */
export const makeAlarm = (clock: Clock.Clock, ring: (wokeMillis: number) => void): Alarm => {
  const timer = timers.get(clock) ?? makeTimer(clock)
  timers.set(clock, timer)
  const own: Waiting = { dueMillis: Infinity, ring, context: Fiber.getCurrent()?.context ?? Context.empty() }
  return {
    set: (atMillis) => timer.wait(own, atMillis),
    setIn: (millis) => timer.wait(own, monotonicMillisOf(clock) + millis),
    clear: () => timer.forget(own)
  }
}

/** The next multiple of the period. Loops that are aligned to it wake the process only once for all of them. */
export const nextBeat = (nowMillis: number, periodMillis: number): number =>
  (Math.floor(nowMillis / periodMillis) + 1) * periodMillis

interface Waiting {
  dueMillis: number
  readonly ring: (wokeMillis: number) => void
  /** The services of the alarm's creator, so that a defect reaches its logger. */
  readonly context: Context.Context<never>
}

interface Timer {
  readonly wait: (waiting: Waiting, atMillis: number) => void
  readonly forget: (waiting: Waiting) => void
}

const timers = new WeakMap<Clock.Clock, Timer>()

const makeTimer = (clock: Clock.Clock): Timer => {
  const nowMillis = () => monotonicMillisOf(clock)
  const all = new Set<Waiting>()
  let wakesAtMillis = Infinity
  let cancel: (() => void) | undefined

  const sleepUntil = (atMillis: number): void => {
    if (atMillis >= wakesAtMillis) return
    cancel?.()
    wakesAtMillis = atMillis
    cancel = startTimer(clock, Math.max(0, Math.ceil(atMillis - nowMillis())), wake)
  }

  const wake = (): void => {
    cancel = undefined
    // Callbacks set their alarms again. The earliest time is known only after all have run, so no timer is set until then.
    wakesAtMillis = -Infinity
    ringDue(all, nowMillis())
    wakesAtMillis = Infinity
    let nextMillis = Infinity
    for (const { dueMillis } of all) nextMillis = Math.min(nextMillis, dueMillis)
    sleepUntil(nextMillis)
  }

  return {
    wait: (waiting, atMillis) => {
      all.add(waiting)
      waiting.dueMillis = atMillis
      sleepUntil(atMillis)
    },
    forget: (waiting) => {
      waiting.dueMillis = Infinity
      all.delete(waiting)
      if (all.size > 0) return
      cancel?.()
      cancel = undefined
      wakesAtMillis = Infinity
    }
  }
}

const ringDue = (all: ReadonlySet<Waiting>, nowMillis: number): void => {
  const due: Array<Waiting> = []
  for (const waiting of all) if (waiting.dueMillis <= nowMillis) due.push(waiting)
  for (const waiting of due) {
    // An earlier callback may have cleared or postponed this alarm.
    if (waiting.dueMillis > nowMillis) continue
    waiting.dueMillis = Infinity
    try {
      waiting.ring(nowMillis)
    } catch (defect) {
      Effect.runForkWith(waiting.context)(Effect.logError("an alarm died", { defect }))
    }
  }
}
