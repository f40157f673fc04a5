/** The clock for all durations: intervals, deadlines, cooldowns. */
import { Clock, Effect } from "effect"

/** Monotonic ms of this process; only differences mean anything. */
export const monotonicMillis: Effect.Effect<number> = Effect.map(
  Clock.monotonicTimeNanos,
  (nanos) => Number(nanos) / 1e6
)

/** Reads `monotonicMillis` from a clock, for callbacks that run outside an effect. */
export const monotonicMillisOf = (clock: Clock.Clock): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
