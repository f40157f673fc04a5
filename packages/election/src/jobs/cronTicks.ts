/** When a job on a `Cron` is due. */
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Clock, Cron, DateTime, Effect, Option, Result } from "effect"

import type { Due } from "./core/ticks.ts"

const dayMillis = 86_400_000
const utc = DateTime.zoneMakeOffset(0)

/** The time of day is read again after this long, in case it has been set. */
const sleepMillisMax = 20_000

/** Without a time zone it is in UTC, because machines in different zones would each run the job at their own time. */
export const checkCron = (given: Cron.Cron | string): Effect.Effect<{ cron: Cron.Cron; periodMillis: number }> =>
  Effect.try({
    try: () => {
      const parsed = Cron.isCron(given) ? given : Result.getOrThrow(Cron.parse(given))
      const inUtc = Cron.make({ ...parsed, tz: utc })
      return { cron: Option.isSome(parsed.tz) ? parsed : inUtc, periodMillis: shortestGap(inUtc) }
    },
    catch: (thrown) => {
      const detail = `cron must be a Cron or an expression such as "0 3 * * *" that has ticks: ${String(thrown)}`
      return new OptionInvalid({ of: "scheduledJob", option: "cron", detail })
    }
  }).pipe(Effect.orDie)

/** From a fixed date, so that all processes find the same period. Each field's gaps occur within these ticks. */
const shortestGap = (cron: Cron.Cron): number => {
  let shortest = 366 * dayMillis
  let last = Cron.next(cron, "2000-01-01")
  for (let count = 0; count < 128; count++) {
    const next = Cron.next(cron, last)
    shortest = Math.min(shortest, next.getTime() - last.getTime())
    last = next
  }
  return shortest
}

interface Schedule {
  readonly cron: Cron.Cron
  readonly periodMillis: number
  readonly catchUp: boolean
}

/**
 * Runs `onTick` at each tick. After a pause of the process, it goes on with the next tick. With `catchUp`, it starts
 * and goes on with the latest tick that has passed, and each tick may wait until the next.
 */
export const atEachTick = Effect.fnUntraced(function* <R>(
  { catchUp, cron, periodMillis }: Schedule,
  onTick: (due: Due, periodMillis: number) => Effect.Effect<unknown, never, R>
) {
  const after = (millis: number): number => Cron.next(cron, millis).getTime()
  const before = (millis: number): number => Cron.prev(cron, millis).getTime()
  const tick = (atMillis: number, isPast = false) => {
    // When the clocks change for daylight saving time, two ticks can be much closer than usual. They would count as one.
    const gapMillis = atMillis - before(atMillis)
    const due = catchUp ? { atMillis, isPast, lastsMillis: after(atMillis) - atMillis } : { atMillis }
    return onTick(due, gapMillis < 0.9 * periodMillis ? gapMillis : periodMillis)
  }
  let nowMillis = yield* Clock.currentTimeMillis
  let nextMillis = after(nowMillis)
  if (catchUp) yield* tick(before(nextMillis), true)
  for (;;) {
    const lastMillis = nowMillis
    yield* Effect.sleep(Math.min(nextMillis - nowMillis, sleepMillisMax))
    nowMillis = yield* Clock.currentTimeMillis
    if (nowMillis >= nextMillis) yield* tick(catchUp ? before(after(nowMillis)) : nextMillis)
    if (nowMillis >= nextMillis || nowMillis < lastMillis) nextMillis = after(nowMillis)
  }
})
