/**
 * A deadline for reads. `Effect.timeout` forks two fibers and starts a timer each time, which alone would add a
 * twentieth to a local read.
 */
import { makeAlarm } from "@coterie/membership/internal/alarm"
import { Clock, type Context, Duration, Effect, Exit, Fiber } from "effect"

/** Interrupts reads after `timeout`; they then fail with `timedOut`. */
export const makeDeadline = Effect.fnUntraced(function* <Failure>(timeout: Duration.Duration, timedOut: () => Failure) {
  const clock = yield* Clock.Clock
  const timeoutMillis = Duration.toMillis(timeout)
  // All alarms share one timer. This one never rings, and keeps that timer from being stopped after each read.
  const keeper = makeAlarm(clock, () => {})
  keeper.set(Number.POSITIVE_INFINITY)
  yield* Effect.addFinalizer(() => Effect.sync(keeper.clear))

  const watch = <A, E>(fiber: Fiber.Fiber<A, E>, onExit: (exit: Exit.Exit<A, NoInfer<E> | Failure>) => void): void => {
    let isLate = false
    const alarm = makeAlarm(clock, () => {
      isLate = true
      fiber.interruptUnsafe()
    })
    alarm.setIn(timeoutMillis)
    fiber.addObserver((exit) => {
      alarm.clear()
      onExit(isLate ? Exit.fail(timedOut()) : exit)
    })
  }
  const inTime = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E | Failure, R> =>
    Effect.contextWith((context: Context.Context<R>) =>
      Effect.callback<A, E | Failure>((resume) => {
        const fiber = Effect.runForkWith(context)(effect)
        watch(fiber, resume)
        return Fiber.interrupt(fiber)
      })
    )
  return { watch, inTime }
})
