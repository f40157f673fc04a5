/**
 * How the jobs went. The agents' leader reports it for the whole cluster, under the names of `jobs --format
 * prometheus`.
 */
import type { JobStatus } from "@coterie/election/ScheduledJobs"
import { Effect, Metric, Schedule } from "effect"

import { outcomes, seconds } from "../jobs/describeJobs.ts"

const lastTick = Metric.gauge("jobs_last_tick_timestamp_seconds", {
  description: "When a scheduled job's last run was due, or 0; reported by the agents' leader"
})

const lastSuccess = Metric.gauge("jobs_last_success_timestamp_seconds", {
  description: "When a scheduled job's last successful run ended, or 0; reported by the agents' leader"
})

const lastDuration = Metric.gauge("jobs_last_duration_seconds", {
  description: "How long a scheduled job's last run took; reported by the agents' leader"
})

const lastOutcome = Metric.gauge("jobs_last_outcome", {
  description: "1 for the outcome of a scheduled job's last run, 0 for the others; reported by the agents' leader"
})

type Sample = readonly [Metric.Gauge<number>, number | undefined]

const samplesOf = ({ durationMillis, name, ...job }: JobStatus): ReadonlyArray<Sample> => [
  [Metric.withAttributes(lastTick, { name }), seconds(job.lastTick)],
  [Metric.withAttributes(lastSuccess, { name }), seconds(job.lastSuccess)],
  [Metric.withAttributes(lastDuration, { name }), durationMillis === null ? undefined : durationMillis / 1000],
  ...outcomes.map((outcome): Sample => [
    Metric.withAttributes(lastOutcome, { name, outcome }),
    Number(outcome === job.outcome)
  ])
]

/** Runs until it is interrupted, and then removes the gauges, because the next leader reports them. */
export const keepJobMetrics = <E>(read: Effect.Effect<ReadonlyArray<JobStatus>, E>): Effect.Effect<void> =>
  Effect.suspend(() => {
    let samples: ReadonlyArray<Sample> = []
    const report = Effect.gen(function* () {
      samples = (yield* read).flatMap(samplesOf)
      for (const [gauge, value] of samples)
        yield* value === undefined ? Metric.remove(gauge) : Metric.update(gauge, value)
    })
    return report.pipe(
      // A new leader needs a moment to open its note.
      Effect.retry(Schedule.spaced("1 second")),
      Effect.ignore,
      Effect.andThen(Effect.sleep("10 seconds")),
      Effect.forever,
      Effect.ensuring(Effect.suspend(() => Effect.forEach(samples, ([gauge]) => Metric.remove(gauge))))
    )
  })
