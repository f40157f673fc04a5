/** Warnings that a job's schedule does not fit its `period`. */
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect } from "effect"

import { comeTooOften, type Runs } from "./core/runs.ts"
import type { Tick } from "./core/ticks.ts"
import { fieldsOf } from "./tickFields.ts"

/** For a tick that counts as done. If the period has changed, the recorded tick may belong to another schedule. */
export const warnOfChangedPeriod = (record: ReadonlyArray<Tick>, tick: Tick): Effect.Effect<void> => {
  const last = record.find(({ job }) => job === tick.job)
  if (last === undefined || last.periodMillis === tick.periodMillis) return Effect.void
  return Effect.logWarning(
    "the job's period has changed, and this tick counts as done because the job has just run with the other period",
    { ...fieldsOf(tick), periodMillis: tick.periodMillis, otherPeriodMillis: last.periodMillis }
  ).pipe(logSeldom(`period changed: ${tick.job}`))
}

/** For a run that was just recorded. */
export const warnOfUnalignedTicks = (runs: Runs, tick: Tick): Effect.Effect<void> =>
  comeTooOften(runs, tick)
    ? Effect.logWarning(
        "the job runs more often than its period, because its ticks are not aligned; call it at fixed times of the clock, as cron or @Cron does, not from setInterval or @Interval",
        { ...fieldsOf(tick), periodMillis: tick.periodMillis }
      ).pipe(logSeldom(`ticks unaligned: ${tick.job}`))
    : Effect.void
