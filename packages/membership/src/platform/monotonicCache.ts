/**
 * Keeps a result for a time on the monotonic clock. Effect's caches read the time of day: set back by an hour, they
 * hold an hour longer.
 */
import { Clock, Duration, Effect, type Exit } from "effect"

import { monotonicMillisOf } from "./monotonicMillis.ts"

/** A result that is shared for a while. */
export interface SteadyCache<A, E, R> {
  /** The kept result, or a new one. Callers that come during a run share it. */
  readonly get: Effect.Effect<A, E, R>
  /** Like `get`, but the caller says for how long after it came the kept result is good. */
  readonly noOlderThan: (maxAgeMillis: number) => Effect.Effect<A, E, R>
  /** Drops the kept result. Later callers still share a run that has begun. */
  readonly expire: Effect.Effect<void>
  /** Makes the next caller begin a new run. */
  readonly forget: Effect.Effect<void>
}

/** Keeps each result or failure for `maxAge` after it came. */
export const makeSteadyCache = Effect.fnUntraced(function* <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  maxAge: Duration.Input | ((result: Exit.Exit<A, E>) => Duration.Input)
): Effect.fn.Return<SteadyCache<A, E, R>> {
  const clock = yield* Clock.Clock
  const nowMillis = () => monotonicMillisOf(clock)
  /** Infinity while there is no result: a run does not expire. */
  let cameAtMillis = Infinity
  let keptMillis = 0
  const [kept, invalidate] = yield* Effect.cachedInvalidateWithTTL(effect, (result) => {
    cameAtMillis = nowMillis()
    keptMillis = Duration.toMillis(typeof maxAge === "function" ? maxAge(result) : maxAge)
    return Duration.infinity
  })
  const forget = Effect.map(invalidate, () => void (cameAtMillis = Infinity))
  const keptFor = (millis: number) => (nowMillis() < cameAtMillis + millis ? kept : Effect.andThen(forget, kept))
  return {
    get: Effect.suspend(() => keptFor(keptMillis)),
    noOlderThan: (maxAgeMillis) => Effect.suspend(() => keptFor(maxAgeMillis)),
    expire: Effect.suspend(() => (cameAtMillis === Infinity ? Effect.void : forget)),
    forget
  }
})
