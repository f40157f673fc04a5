/** How a test cluster lets virtual time pass. All waits share each step of the clock, so their times don't add up. */
import { Clock, Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

/** Messages travel between two steps of the clock, so a step must be far shorter than any timeout. */
const stepMillis = 10

/** A shorter rest is an error of rounding. */
const stepMillisMin = 0.001

/** Reports a mistake of the test. */
export const fail = (message: string): Effect.Effect<never> => Effect.die(new Error(`TestCluster: ${message}`))

/** Makes ways to wait. Except for `advance`, they give up after `timeout`. Each step waits for `idle`. */
export const makeWaits = Effect.fnUntraced(function* (
  timeout: Duration.Duration,
  seed: number,
  idle: Effect.Effect<void>
) {
  const clock = yield* Clock.Clock
  // Runs as the test, whoever calls. A caller on a node could be halted halfway, with the clock locked.
  const detach = Effect.runForkWith(yield* Effect.context())
  /** When the `advance`s in progress are to end. No step goes past one of them. */
  const ends = new Set<{ readonly at: number }>()
  const timeTo = ({ at }: { readonly at: number }) => at - clock.currentTimeMillisUnsafe()
  let stepping: Fiber.Fiber<void> | undefined

  const tick = Effect.suspend(() =>
    TestClock.adjust(Math.min(stepMillis, ...Array.from(ends, timeTo).filter((rest) => rest >= stepMillisMin)))
  )
  const step = Effect.suspend(() => {
    if (stepping === undefined || stepping.pollUnsafe() !== undefined) stepping = detach(Effect.andThen(idle, tick))
    return Fiber.join(stepping)
  })
  const advance = (time: Duration.Input): Effect.Effect<void> =>
    Effect.suspend(() => {
      const end = { at: clock.currentTimeMillisUnsafe() + Duration.toMillis(time) }
      ends.add(end)
      return Effect.whileLoop({
        while: () => timeTo(end) >= stepMillisMin,
        body: () => step,
        step: () => undefined
      }).pipe(Effect.ensuring(Effect.sync(() => ends.delete(end))))
    })

  const poll = Effect.fnUntraced(function* <X, F, R>(what: string, read: Effect.Effect<X | undefined, F, R>) {
    const deadline = { at: clock.currentTimeMillisUnsafe() + Duration.toMillis(timeout) }
    for (;;) {
      const found = yield* read
      if (found !== undefined) return found
      if (timeTo(deadline) <= 0) {
        return yield* fail(`waited ${Duration.format(timeout)} of virtual time for ${what} (seed ${seed})`)
      }
      yield* step
    }
  })
  /** Waits until `outcome` returns an effect, and continues with that effect. */
  const settle = <X, F>(what: string, outcome: () => Effect.Effect<X, F> | undefined): Effect.Effect<X, F> =>
    Effect.flatten(poll(what, Effect.map(Effect.yieldNow, outcome)))
  // Detached, because a finalizer that hangs cannot be interrupted.
  const finish = <X, F>(what: string, effect: Effect.Effect<X, F>): Effect.Effect<X, F> =>
    Effect.suspend(() => {
      const fiber = detach(effect)
      return fiber.pollUnsafe() ?? settle(what, () => fiber.pollUnsafe())
    })
  return { advance, finish, poll, settle }
})
