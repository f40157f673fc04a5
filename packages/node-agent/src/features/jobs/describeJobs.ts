/** The report of `coterie jobs` for people, for Nagios and for Prometheus. */
import { DateTime } from "effect"

import { gauges, type PluginResult, pluginResult, type Sample } from "../../cli/print/monitoringFormats.ts"
import type { Paint } from "../../cli/print/output.ts"
import { tableLines } from "../../cli/print/table.ts"
import { shortDuration } from "../../core/shortDuration.ts"
import type { ReportedJob } from "./JobsReport.ts"

const millisOf = (time: string): number => DateTime.toEpochMillis(DateTime.makeUnsafe(time))

/** How long ago a time of the report was; negative if it is in the future. */
export const ageMillis = (time: string, nowMillis: number): number => nowMillis - millisOf(time)

const ago = (time: string, nowMillis: number): string => {
  const seconds = Math.round(ageMillis(time, nowMillis) / 1000)
  const length = seconds === 0 ? "0s" : shortDuration(1000 * Math.abs(seconds))
  return seconds < 0 ? `${length} in the future` : `${length} ago`
}

const isUnreadable = ({ error, outcome }: ReportedJob): boolean => outcome === "unknown" && error !== null

const wentWrong = (job: ReportedJob): boolean =>
  job.outcome === null || job.outcome === "failed" || job.outcome === "interrupted" || isUnreadable(job)

const outcomeOf = ({ error, outcome }: ReportedJob): string =>
  error === null ? (outcome ?? "no record") : `${outcome}: ${error}`

export const jobLines = (jobs: ReadonlyArray<ReportedJob>, nowMillis: number, paint: Paint): ReadonlyArray<string> =>
  tableLines(
    ["JOB", "LAST TICK", "RAN ON", "DURATION", "LAST SUCCESS", "OUTCOME"],
    jobs.map((job) => {
      const { durationMillis, isOverdue, lastSuccess, lastTick, name, ranOn } = job
      const success = lastSuccess === null ? "-" : ago(lastSuccess, nowMillis)
      return [
        name,
        lastTick?.replace(/\.\d+Z$/, "Z") ?? "-",
        ranOn ?? "-",
        durationMillis === null ? "-" : shortDuration(durationMillis),
        isOverdue === true ? paint.bad(success) : success,
        wentWrong(job) ? paint.bad(outcomeOf(job)) : outcomeOf(job)
      ]
    })
  )

export const describeSuccess = (job: ReportedJob, nowMillis: number): string => {
  const { lastSuccess, name, outcome } = job
  if (isUnreadable(job)) return `the record of ${name} cannot be read`
  if (lastSuccess !== null) return `${name} last succeeded ${ago(lastSuccess, nowMillis)}`
  return outcome === null ? `${name} has no record` : `${name} has no successful run on record`
}

const lastRun = (job: ReportedJob) => `${job.name}: ${outcomeOf(job)}`

/** An overdue job is critical. A job whose last run went wrong, or that has no record, is a warning. */
export const nagiosJobs = (jobs: ReadonlyArray<ReportedJob>, nowMillis: number): PluginResult => {
  const overdue = jobs.filter(({ isOverdue }) => isOverdue === true)
  const failed = jobs.filter(wentWrong)
  const [state, summary] =
    overdue.length > 0
      ? (["CRITICAL", overdue.map((job) => describeSuccess(job, nowMillis))] as const)
      : failed.length > 0
        ? (["WARNING", failed.map(lastRun)] as const)
        : (["OK", jobs.map((job) => describeSuccess(job, nowMillis))] as const)
  const ages = jobs.flatMap(({ lastSuccess, name }) =>
    lastSuccess === null ? [] : `'${name}_success_age'=${Math.round(ageMillis(lastSuccess, nowMillis) / 1000)}s`
  )
  const data = [`overdue=${overdue.length};;;0;${jobs.length}`, ...ages]
  return pluginResult(state, [summary.join("; "), ...jobs.map(lastRun)], ` | ${data.join(" ")}`)
}

/** 0 for "never", so that an alert on the age fires for it too. */
export const seconds = (time: string | null): number => (time === null ? 0 : millisOf(time) / 1000)

export const outcomes = ["succeeded", "failed", "running", "interrupted", "unknown"] as const

/** Without `jobs`, there is only `coterie_jobs_up 0`. The label is `name`, because Prometheus sets `job` itself. */
export const prometheusJobs = (
  names: ReadonlyArray<string>,
  jobs: ReadonlyArray<ReportedJob> | undefined
): ReadonlyArray<string> => {
  const gauge = gauges("coterie_jobs")
  const up = gauge(
    "up",
    "Whether the job's record could be read.",
    names.map((name) => [{ name }, jobs?.some((job) => job.name === name && !isUnreadable(job)) ?? false])
  )
  if (jobs === undefined) return up
  const byJob = (value: (job: ReportedJob) => Sample[1]) => jobs.map((job): Sample => [{ name: job.name }, value(job)])
  return [
    ...up,
    ...gauge(
      "last_tick_timestamp_seconds",
      "When the last run was due; 0 if none is recorded.",
      byJob(({ lastTick }) => seconds(lastTick))
    ),
    ...gauge(
      "last_success_timestamp_seconds",
      "When the last successful run ended; 0 if none is recorded.",
      byJob(({ lastSuccess }) => seconds(lastSuccess))
    ),
    ...gauge(
      "last_duration_seconds",
      "How long the last run took.",
      byJob(({ durationMillis }) => (durationMillis === null ? undefined : durationMillis / 1000))
    ),
    ...gauge(
      "last_outcome",
      "1 for the outcome of the last run, 0 for the others.",
      jobs.flatMap((job) => outcomes.map((outcome): Sample => [{ name: job.name, outcome }, outcome === job.outcome]))
    ),
    ...gauge(
      "overdue",
      "Whether the job has not succeeded within --max-age.",
      byJob(({ isOverdue }) => isOverdue)
    )
  ]
}
