/**
 * Drives a pure core: passes it one event at a time with the current time, performs its effects in order, and wakes it
 * at its deadline.
 *
 * The time comes from the lease clock, which keeps running while the machine is suspended.
 */
import { makeAlarm } from "@coterie/membership/internal/alarm"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Clock, Effect, Fiber, Latch, Semaphore } from "effect"

import { leaseTimeReader } from "./SuspendClock.ts"

/** Reads the lease clock. It uses the `Clock` of the layer that made it, not that of the caller. */
export const leaseClock: Effect.Effect<Effect.Effect<number>> = Effect.map(leaseTimeReader, Effect.sync)

/** A pure core, and the functions that connect it to the outside. */
export interface Core<Event, Act> {
  readonly nowMillis: Effect.Effect<number>
  /** Applies an event and returns the effects to perform. State that must be durable first is saved before this returns. */
  readonly step: (event: Event, nowMillis: number) => ReadonlyArray<Act> | Effect.Effect<ReadonlyArray<Act>>
  /** When the core wants `tick`, or infinity. Called again after every step. */
  readonly deadlineMillis: (nowMillis: number) => number
  readonly tick: Event
  /** Performs one effect without waiting for another node. */
  readonly perform: (act: Act) => Effect.Effect<unknown>
  /** Runs after all effects of a step. */
  readonly settled?: Effect.Effect<void>
}

/** A running core. */
export interface CoreDriver<Event, Act> {
  /** Applies an event, and returns what was done. */
  readonly apply: (event: Event) => Effect.Effect<ReadonlyArray<Act>>
  /** Waits until this holds after a step. */
  readonly until: (holds: () => boolean) => Effect.Effect<void>
}

/**
 * Drives the core until the scope closes. No tick comes before the first `apply`, so the core's functions may use what
 * is defined after this call.
 */
export const driveCore = Effect.fnUntraced(function* <Event, Act>(core: Core<Event, Act>) {
  const { nowMillis, settled = Effect.void } = core
  const context = yield* Effect.context()
  const mutex = Semaphore.makeUnsafe(1)
  let stepped = Latch.makeUnsafe()
  const due = Latch.makeUnsafe()
  // Starts at the first deadline, which the election of a short job never reaches.
  let ticking: Fiber.Fiber<never> | undefined
  const wake = (): void => {
    ticking ??= Effect.runForkWith(context)(
      Effect.andThen(due.await, Effect.forever(tickOrSleep).pipe(keepRunning("timer")))
    )
    due.openUnsafe()
  }
  const alarm = makeAlarm(yield* Clock.Clock, wake)
  // An event may come after the scope has closed. An alarm set then would keep the process alive.
  let isClosed = false
  const setAlarm = Effect.map(nowMillis, (now) => {
    if (isClosed) return
    const leftMillis = core.deadlineMillis(now) - now
    if (leftMillis <= 0) wake()
    else alarm.setIn(leftMillis)
  })
  yield* Effect.addFinalizer(() =>
    Effect.suspend(() => {
      isClosed = true
      alarm.clear()
      return ticking === undefined ? Effect.void : Fiber.interrupt(ticking)
    })
  )

  const apply = Effect.fnUntraced(
    function* (event: Event) {
      const now = yield* nowMillis
      const stepping = core.step(event, now)
      const acts = Effect.isEffect(stepping) ? yield* stepping : stepping
      for (const act of acts) yield* core.perform(act)
      yield* settled
      const before = stepped
      stepped = Latch.makeUnsafe()
      before.openUnsafe()
      yield* setAlarm
      return acts
    },
    (stepping) => mutex.withPermit(Effect.uninterruptible(stepping))
  )

  const until = (holds: () => boolean): Effect.Effect<void> =>
    Effect.suspend(() => {
      const next = stepped
      return holds() ? Effect.void : Effect.andThen(next.await, until(holds))
    })

  const tickOrSleep: Effect.Effect<unknown> = Effect.flatMap(nowMillis, (now): Effect.Effect<unknown> => {
    due.closeUnsafe()
    return core.deadlineMillis(now) <= now ? apply(core.tick) : Effect.andThen(setAlarm, due.await)
  })

  return { apply, until } satisfies CoreDriver<Event, Act>
})
