/** `--period`: the start of this process is a tick of a scheduled job, and the command runs only if this process records that tick. */
import { Election, LeaderLease } from "@coterie/election"
import { makeTick, openJobRecord } from "@coterie/election/jobRecord"
import { Clock, Duration, Effect, Schedule } from "effect"

import { CliFailure, exitCode } from "../../cli/exit.ts"

/** Joins the job that has the election's name. */
export const scheduledRun = Effect.fnUntraced(function* (name: string, period: Duration.Duration) {
  const { quorum } = yield* Election
  const record = yield* openJobRecord(name)
  if (record === undefined)
    return yield* new CliFailure({ code: exitCode.usage, detail: "--period needs a store that keeps notes" })
  const made = yield* makeTick(name, period)
  // On a busy machine, loading this program and opening the store take seconds.
  const tick = { ...made, atMillis: made.atMillis - Math.round(1000 * process.uptime()) }

  /** Ends with 0 once another process has recorded the tick, and fails when the period is over. */
  const giveUp = Effect.gen(function* () {
    while (!(yield* record.isDone(tick))) {
      if ((yield* Clock.currentTimeMillis) - tick.atMillis >= tick.periodMillis) {
        const [code, reason] = (yield* quorum).present
          ? [exitCode.underWay, "this process could not record its tick"]
          : [exitCode.unreachable, "the store did not answer"]
        const detail = `${reason} within ${Duration.format(period)}, so the command was not run here`
        return yield* new CliFailure({ code, detail })
      }
      yield* Effect.sleep("500 millis")
    }
    return exitCode.ok
  })

  /** Undefined if the command is to run, and otherwise the exit code. */
  const claim = LeaderLease.use(({ check }) => Effect.andThen(check, record.claim(tick, false))).pipe(
    Effect.repeat({ until: (outcome) => outcome !== undefined, schedule: Schedule.spaced("100 millis") }),
    Effect.map((outcome) =>
      outcome === "run" ? undefined : outcome === "done" ? exitCode.ok : exitCode.underWay
    )
  )
  return { giveUp, claim }
})

/** The tick of this process. */
export type ScheduledRun = Effect.Success<ReturnType<typeof scheduledRun>>
