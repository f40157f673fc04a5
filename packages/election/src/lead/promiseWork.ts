/** An async function as an effect that ends only when the function has. */
import { Effect, Schema } from "effect"

import { LeadershipLost } from "../leadership/LeaderLease.ts"

/** The argument of the work of `lead`, which describes one leadership of this process. */
export interface Leading {
  /** Aborted when this process leads no more or is to stop. Hand it to everything that waits, and return soon after. */
  readonly signal: AbortSignal
  /**
   * Fencing token: higher than that of every leader before. A database that keeps the highest one can refuse those who
   * come late.
   */
  readonly token: number
  /**
   * Throws `LeadershipLost` unless this process leads at this moment, by the clock. Call it right before what only a
   * leader may do.
   */
  readonly check: () => void
}

/** How long a function may take to notice its signal before a warning is logged. */
const warnAfter = "10 seconds"

/**
 * Runs the function with a signal that is aborted on interruption, and then waits for the function to end, so that its
 * successor never runs beside it. What it throws after the abort is logged, unless that only reports the abort. The
 * wait also ends when `giveUp` does, which starts at the interruption; by default it never ends.
 */
export const promiseWork = <A, E>(
  run: (signal: AbortSignal) => Promise<A> | A,
  failure: (cause: unknown) => E,
  giveUp: Effect.Effect<void> = Effect.never
): Effect.Effect<A, E> =>
  Effect.callback((resume) => {
    const controller = new AbortController()
    let thrown: unknown
    const ended = (async () => run(controller.signal))().then(
      (value) => resume(Effect.succeed(value)),
      (cause: unknown) => {
        thrown = cause
        resume(Effect.fail(failure(cause)))
      }
    )
    return Effect.gen(function* () {
      controller.abort()
      yield* Effect.raceAllFirst([
        Effect.promise(() => ended),
        Effect.andThen(giveUp, Effect.logWarning("work ignores its signal, and is no longer waited for")),
        Effect.logWarning("work goes on long after its signal was aborted").pipe(
          Effect.delay(warnAfter),
          Effect.andThen(Effect.never)
        )
      ])
      if (thrown !== undefined && !isAbort(thrown)) {
        yield* Effect.logWarning("work failed after its signal was aborted", thrown)
      }
    })
  })

const isLost = Schema.is(LeadershipLost)

const isAbort = (thrown: unknown): boolean =>
  isLost(thrown) || (thrown instanceof Error && thrown.name === "AbortError")
