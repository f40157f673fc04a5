/** `--period`: the start of this process is a tick of a scheduled job, and the command runs only if this process records that tick. */
import { Election, LeaderLease } from "@coterie/election"
import { makeTick, openJobRecord } from "@coterie/election/jobRecord"
import { monotonicMillis } from "@coterie/membership"
import { Clock, Duration, Effect, Schedule } from "effect"

import { CliFailure, exitCode } from "../../cli/exit.ts"

const pollMillis = 500

/** Joins the job that has the election's name. */
export const scheduledRun = Effect.fnUntraced(function* (
  name: string,
  period: Duration.Duration,
  lease: Duration.Duration
) {
  const { explainWait = Effect.undefined, quorum } = yield* Election
  const record = yield* openJobRecord(name)
  if (record === undefined)
    return yield* new CliFailure({ code: exitCode.usage, detail: "--period needs a store that keeps notes" })
  const made = yield* makeTick(name, period)
  // On a busy machine, loading this program and opening the store take seconds.
  const tick = { ...made, atMillis: made.atMillis - Math.round(1000 * process.uptime()) }

  /**
   * Ends with 0 once another process has recorded the tick, and fails when the period is over. A lease that is expiring is waited for even
   * then: each process counts that time anew, so with a short period no later run would ever get the lease. So is a silent store, as the
   * period may be over before the first call to it has returned.
   */
  const giveUp = Effect.gen(function* () {
    let heldMillis = 0
    let silentMillis = 0
    let lookedAtMillis = yield* monotonicMillis
    while (!(yield* record.isDone(tick))) {
      const { present } = yield* quorum
      const nowMillis = yield* monotonicMillis
      if (!present) silentMillis += nowMillis - lookedAtMillis
      lookedAtMillis = nowMillis
      heldMillis = present && (yield* explainWait) === undefined ? heldMillis + pollMillis : 0
      const mayChange = (present ? heldMillis : silentMillis) <= Duration.toMillis(lease) + pollMillis
      if (!mayChange && (yield* Clock.currentTimeMillis) - tick.atMillis >= tick.periodMillis) {
        const [code, reason] = present
          ? [exitCode.underWay, "this process could not record its tick"]
          : [exitCode.unreachable, "the store did not answer"]
        const detail = `${reason} within ${Duration.format(period)}, so the command was not run here`
        return yield* new CliFailure({ code, detail })
      }
      yield* Effect.sleep(pollMillis)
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
