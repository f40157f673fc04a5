/** Asks again after a moment until there is an answer. */
import { Duration, Effect } from "effect"

/** Time between two looks at something that should be there. */
export const lookAgain = Duration.millis(100)

/** Asks until the answer is not undefined. */
export const untilKnown = <A, E>(ask: Effect.Effect<A | undefined, E>): Effect.Effect<A, E> =>
  Effect.filterOrElse(
    ask,
    (known) => known !== undefined,
    () => Effect.delay(untilKnown(ask), lookAgain)
  )
