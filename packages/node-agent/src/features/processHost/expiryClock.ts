/**
 * The time by which old data is deleted. It follows a jump of the wall clock only after a day.
 *
 * If a faulty time server sets the clock a year ahead for five minutes, every backup looks expired, and no correction
 * brings it back. Keeping files for a day too long costs only space. A clock that is already wrong when the agent
 * starts goes unnoticed.
 */
import { monotonicMillis } from "@coterie/membership"
import { Clock, Duration, Effect } from "effect"

const jumpMillisMin = Duration.toMillis("10 minutes")

const doubtMillis = Duration.toMillis("1 day")

/** Returns an effect that gives the time in ms since the epoch. It is never ahead of the wall clock. */
export const makeExpiryClock: Effect.Effect<Effect.Effect<number>> = Effect.gen(function* () {
  // An offset is the wall clock minus the monotonic clock, so only a jump changes it.
  let trustedOffset = (yield* Clock.currentTimeMillis) - (yield* monotonicMillis)
  let lastOffset = trustedOffset
  let jumpedAt = -Infinity
  return Effect.gen(function* () {
    const wall = yield* Clock.currentTimeMillis
    const elapsed = yield* monotonicMillis
    const offset = wall - elapsed
    const jumpMillis = offset - lastOffset
    lastOffset = offset
    if (jumpMillis >= jumpMillisMin) {
      jumpedAt = elapsed
      yield* Effect.logWarning(
        "the clock has jumped forward; backups and removed replicas expire by the earlier time for a day",
        { seconds: Math.round(jumpMillis / 1000) }
      )
    }
    if (offset - trustedOffset >= jumpMillisMin && elapsed - jumpedAt < doubtMillis) return elapsed + trustedOffset
    trustedOffset = offset
    return wall
  })
})
