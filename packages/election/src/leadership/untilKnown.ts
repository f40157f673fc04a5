/** Retries a read until it has a result. */
import { Duration, Effect } from "effect"

export const retryDelay = Duration.millis(100)

/** Repeats the effect until its result is not undefined. */
export const untilKnown = <A, E, R>(ask: Effect.Effect<A | undefined, E, R>): Effect.Effect<A, E, R> =>
  Effect.filterOrElse(
    ask,
    (known) => known !== undefined,
    () => Effect.delay(untilKnown(ask), retryDelay)
  )
