/** When a job on a `Cron` is due. */
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Clock, Cron, DateTime, Effect, Option, Result } from "effect"

const dayMillis = 86_400_000
const utc = DateTime.zoneMakeOffset(0)

/** The time of day is read again after this long, in case it has been set. */
const sleepMillisMax = 60_000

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

/** Runs `onTick` with the time of each tick. After a pause of the process, it goes on with the next tick. */
export const atEachTick = Effect.fnUntraced(function* <R>(
  cron: Cron.Cron,
  onTick: (atMillis: number) => Effect.Effect<unknown, never, R>
) {
  for (;;) {
    const atMillis = Cron.next(cron, yield* Clock.currentTimeMillis).getTime()
    for (let left; (left = atMillis - (yield* Clock.currentTimeMillis)) > 0;)
      yield* Effect.sleep(Math.min(left, sleepMillisMax))
    yield* onTick(atMillis)
  }
})
