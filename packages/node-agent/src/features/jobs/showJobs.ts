/** `coterie jobs`. */
import { checkLeadOptions } from "@coterie/election/internal/electionAt"
import { type JobStatus, readJobStatus, storeToRead } from "@coterie/election/internal/jobStatus"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Clock, Console, Duration, Effect, Option, References, Result, Schema } from "effect"

import { CliFailure, exitCode, usageError } from "../../cli/exit.ts"
import { Json, Timeout } from "../../cli/options.ts"
import { nagiosFailure, printPluginResult } from "../../cli/print/monitoringFormats.ts"
import { note, printReport } from "../../cli/print/output.ts"
import { environment } from "../../cli/process/environment.ts"
import { storeOf } from "../../cli/storeFlags.ts"
import { ageMillis, describeSuccess, jobLines, nagiosJobs, prometheusJobs } from "./describeJobs.ts"
import type { JobsFlags } from "./flags.ts"
import { JobsReport, type ReportedJob } from "./JobsReport.ts"

export const showJobs = Effect.fnUntraced(function* (given: JobsFlags) {
  const flags = { ...given, names: [...new Set(given.names)] }
  const read = yield* Effect.result(readJobs(flags))
  const nowMillis = yield* Clock.currentTimeMillis
  const format = Option.getOrUndefined(flags.format)
  if (format === "nagios")
    return yield* printPluginResult(
      Result.match(read, { onSuccess: (jobs) => nagiosJobs(jobs, nowMillis), onFailure: nagiosFailure })
    )
  if (format === "prometheus") {
    yield* checkNames(flags)
    if (Result.isFailure(read) && (flags.names.length === 0 || isMistake(read.failure, flags, yield* Json)))
      return yield* read.failure
    const jobs = Result.getOrUndefined(read)
    // It succeeds whatever was read, so that `jobs ... > new && mv new old` does not keep the metrics of a healthy past.
    yield* Console.log(prometheusJobs(jobs?.map(({ name }) => name) ?? flags.names, jobs).join("\n"))
    return yield* Result.isFailure(read) ? note(`coterie: ${read.failure.detail}`) : Effect.void
  }
  const jobs = yield* Effect.fromResult(read)
  yield* printReport(JobsReport, { schema: "jobs/v1", jobs }, (paint) => jobLines(jobs, nowMillis, paint))
  if (hasStore(flags) && jobs.some(({ name, outcome }) => outcome === null && !name.includes(".")))
    yield* note("coterie: a job of openJobs is named APPLICATION.JOB")
  const overdue = jobs.filter(({ isOverdue }) => isOverdue === true)
  const detail = overdue.map((job) => describeSuccess(job, nowMillis)).join("; ")
  if (overdue.length > 0) return yield* new CliFailure({ code: exitCode.degraded, detail })
})

/** Whether the command line is wrong. A `--store-file` may go missing later, and the metrics must show that. */
const isMistake = ({ code }: CliFailure, { store, storeFile }: JobsFlags, isJson: boolean): boolean =>
  code === exitCode.usage && (isJson || Option.isNone(storeFile) || Option.isSome(store))

const asUsage = <A, E, R>(self: Effect.Effect<A, E, R>): Effect.Effect<A, CliFailure | E, R> =>
  Effect.catchDefect(self, (defect) =>
    Schema.is(OptionInvalid)(defect) ? Effect.fail(usageError(defect.detail)) : Effect.die(defect)
  )

/** The library checks a name only together with a store, which it does not open for that. */
const checkNames = ({ names }: JobsFlags) =>
  asUsage(Effect.forEach(names, (name) => checkLeadOptions({ store: "sqlite:any", name })))

/** Without a store, the jobs are an agent's. */
const hasStore = ({ names, store, storeFile }: JobsFlags): boolean =>
  Option.isSome(store) || Option.isSome(storeFile) || (names.length > 0 && Boolean(environment["COTERIE_STORE"]))

const readStore = Effect.fnUntraced(function* (flags: JobsFlags) {
  if (flags.names.length === 0) return yield* usageError("name the jobs to read from the store, such as shop.report")
  const store = yield* storeOf(flags)
  const timeout = yield* Timeout
  for (const name of flags.names) yield* checkLeadOptions({ store, name })
  return yield* Effect.forEach(flags.names, (name) => readJobStatus(name, timeout), { concurrency: 32 }).pipe(
    Effect.provide(storeToRead(store)),
    Effect.mapError(({ message }) => new CliFailure({ code: exitCode.unreachable, detail: message }))
  )
})

const askAgent = ({ names }: JobsFlags) =>
  Effect.flatMap(
    Effect.promise(() => import("./askForJobs.ts")),
    ({ askForJobs }) => askForJobs(names)
  )

const readJobs = Effect.fnUntraced(
  function* (flags: JobsFlags) {
    if (Option.isSome(flags.format) && (yield* Json))
      return yield* usageError("--format cannot be combined with --json")
    const statuses = hasStore(flags) ? yield* readStore(flags) : yield* askAgent(flags)
    const nowMillis = yield* Clock.currentTimeMillis
    return statuses.map((status) => judge(status, flags.maxAge, nowMillis))
  },
  asUsage,
  // The standard output is for the report.
  Effect.provideService(References.MinimumLogLevel, "None")
)

const judge = (status: JobStatus, maxAge: JobsFlags["maxAge"], nowMillis: number): ReportedJob => {
  if (Option.isNone(maxAge)) return status
  // A time far in the future must not silence the alarm until then.
  const millis = status.lastSuccess === null ? Infinity : Math.abs(ageMillis(status.lastSuccess, nowMillis))
  return { ...status, isOverdue: millis > Duration.toMillis(maxAge.value) }
}
