/** Scheduled jobs with Effect: every process has the same jobs, and one of them runs each tick. */
import { checkOptions, type TimeInput } from "@coterie/membership/internal/options"
import { Context, type Cron, Effect, FiberSet, Layer, Schema, type Scope } from "effect"

import type { Due } from "./jobs/core/ticks.ts"
import { atEachTick, checkCron } from "./jobs/cronTicks.ts"
import {
  checkJobOptions,
  checkJobsSettings,
  checkJobsOptions,
  leaseNameOf,
  type RunOnceOptions,
  type ScheduledJobsOptions
} from "./jobs/jobOptions.ts"
import type { Job, RunResult } from "./jobs/jobRunner.ts"
import type { JobStatus } from "./jobs/jobStatus.ts"
import { jobsWitness, makeJobs } from "./jobs/makeJobs.ts"
import { makeSharedPolls } from "./jobs/sharedPolls.ts"
import { openStore } from "./lead/openStore.ts"
import { LeaderLease } from "./leadership/LeaderLease.ts"
import { LeaseStore, type LeaseStoreError } from "./stores/LeaseStore.ts"

export type { RunOnceOptions, ScheduledJobsOptions } from "./jobs/jobOptions.ts"
export type { RunResult } from "./jobs/jobRunner.ts"
export type { JobStatus } from "./jobs/jobStatus.ts"

/** A job has started here, and was interrupted by its timeout, by a stop, or by the loss of its lease. */
export class JobInterrupted extends Schema.TaggedError<JobInterrupted>()("JobInterrupted", { job: Schema.String }) {
  override get message(): string {
    return `the job ${this.job} was interrupted by its timeout, by a stop, or by the loss of its lease`
  }
}

/** Options of `scheduledJob`. */
export interface ScheduledJobOptions {
  /** The name of the job: letters, digits and `._-`. */
  readonly name: string
  /** When it is due: a `Cron`, or an expression such as `"0 3 * * *"`. Without a time zone, it is in UTC. */
  readonly cron: Cron.Cron | string
  /** How long a run may take before it is interrupted, and counts as failed. By default there is no limit. */
  readonly timeout?: TimeInput | undefined
  /** After downtime, runs the job once for the latest tick that it has missed, if it has run before. Default false. */
  readonly catchUp?: boolean | undefined
}

const CatchUp = Schema.Struct({ catchUp: Schema.optionalKey(Schema.Boolean) })

/** The scheduled jobs of an application. A job gets the `LeaderLease` of its own lease. */
export class ScheduledJobs extends Context.Service<
  ScheduledJobs,
  {
    /** Runs the job at each tick until the scope closes, which waits `handOver` for a run. Failures are logged. */
    readonly schedule: <R>(
      options: ScheduledJobOptions,
      job: Effect.Effect<unknown, unknown, R>
    ) => Effect.Effect<void, never, Exclude<R, LeaderLease> | Scope.Scope>
    /** One tick of your own scheduler, or a manual run. The process that runs the job gets `"here"`, or its error. */
    readonly runOnce: <E, R>(
      options: RunOnceOptions,
      job: Effect.Effect<unknown, E, R>
    ) => Effect.Effect<RunResult, E | JobInterrupted, Exclude<R, LeaderLease>>
    /** The names of the jobs that this process schedules now. */
    readonly scheduled: Effect.Effect<ReadonlyArray<string>>
    /** Reads how the last run of the job went, in whichever process. That can take up to 10 s. */
    readonly status: (name: string) => Effect.Effect<JobStatus, LeaseStoreError>
  }
>()("@coterie/election/ScheduledJobs") {
  /** Keeps the jobs' leases in this store. An invalid option is a defect (`OptionInvalid`). */
  static readonly layer = (options: ScheduledJobsOptions): Layer.Layer<ScheduledJobs, LeaseStoreError> =>
    Layer.unwrap(
      Effect.gen(function* () {
        const settings = yield* checkJobsOptions("ScheduledJobs", options)
        const store = yield* openStore(settings.store, settings.lease)
        return Layer.provide(Layer.effect(ScheduledJobs, make(settings)), store)
      })
    )

  /** The same on the `LeaseStore` that you provide, such as one in memory that the nodes of a `TestCluster` share. */
  static readonly layerOnStore = (
    options: Omit<ScheduledJobsOptions, "store">
  ): Layer.Layer<ScheduledJobs, never, LeaseStore> =>
    Layer.effect(ScheduledJobs, Effect.flatMap(checkJobsSettings(options), make))
}

/**
 * Runs a job in one process at each tick of a `Cron`. A run that fails is logged and recorded, and is not repeated.
 *
 * @example
 *   import { scheduledJob, ScheduledJobs } from "@coterie/election/ScheduledJobs"
 *   import { Effect, Layer } from "effect"
 *
 *   const report = scheduledJob({ name: "report", cron: "* * * * * *" }, Effect.log("reporting"))
 *   const layer = Layer.provide(report, ScheduledJobs.layer({ store: "sqlite::memory:", name: "shop" }))
 *   await Effect.runPromise(Effect.provide(Effect.sleep("1500 millis"), layer))
 */
export const scheduledJob = <R>(
  options: ScheduledJobOptions,
  job: Effect.Effect<unknown, unknown, R>
): Layer.Layer<never, never, Exclude<Exclude<R, LeaderLease>, Scope.Scope> | ScheduledJobs> =>
  Layer.effectDiscard(ScheduledJobs.use(({ schedule }) => schedule(options, Effect.scoped(job))))

type Jobs = Effect.Success<ReturnType<typeof makeJobs>>

const make = Effect.fnUntraced(function* (settings: Parameters<typeof makeJobs>[0]) {
  const store = yield* LeaseStore
  const nextPoll = makeSharedPolls()
  const witness = yield* jobsWitness(settings)
  const open = Effect.acquireRelease(
    Effect.provideService(makeJobs({ ...settings, nextPoll, witness }), LeaseStore, store),
    ({ stop }) => stop
  )
  const jobs = yield* open
  const schedules = new Set<{ readonly name: string }>()
  return ScheduledJobs.of({
    scheduled: Effect.sync(() => [...new Set([...schedules].map(({ name }) => name))]),
    status: jobs.status,
    runOnce: (options, job) => runOnce(jobs, options, job),
    schedule: Effect.fnUntraced(function* (scheduled, job) {
      const { catchUp = false } = yield* checkOptions("scheduledJob", CatchUp, scheduled, ["name", "cron", "timeout"])
      const { cron: given, name, timeout } = scheduled
      const { cron, periodMillis } = yield* checkCron(given)
      const options = { name, timeout, period: periodMillis }
      yield* Effect.andThen(checkJobOptions(options, "scheduledJob"), leaseNameOf("scheduledJob", settings.name, name))
      schedules.add(options)
      yield* Effect.addFinalizer(() => Effect.sync(() => schedules.delete(options)))
      const runs = yield* FiberSet.make()
      // Its own, so that it stops while the services of its job are still open.
      const own = yield* open
      const tick = (due: Due, period: number) =>
        FiberSet.run(runs, Effect.exit(runOnce(own, { ...options, period }, job, due)))
      yield* Effect.forkScoped(atEachTick({ cron, periodMillis, catchUp }, tick))
    })
  })
})

const runOnce = <E, R>(jobs: Jobs, options: RunOnceOptions, job: Effect.Effect<unknown, E, R>, due?: Due) =>
  Effect.contextWith((services: Context.Context<Exclude<R, LeaderLease>>) => {
    let aborted: AbortSignal | undefined
    const interrupted = Effect.suspend(() => Effect.fail(new JobInterrupted({ job: options.name })))
    const run: Job = ({ signal }) =>
      LeaderLease.use((lease) => {
        aborted = signal
        const untilAborted = Effect.callback<never, JobInterrupted>((resume) =>
          signal.addEventListener("abort", () => resume(interrupted))
        )
        // Without the election and the store of the tick, which would hide the program's own.
        const own = Effect.setContext(
          Effect.provideService(Effect.withErrorReporting(job, { defectsOnly: true }), LeaderLease, lease),
          services
        )
        return Effect.raceFirst(untilAborted, own)
      })
    return jobs.runOnce(options, run, due).pipe(
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- It fails only as the job does.
      Effect.mapError((error) => error as E | JobInterrupted),
      Effect.catchDefect((defect) =>
        aborted?.aborted === true && defect === aborted.reason ? interrupted : Effect.die(defect)
      )
    )
  })
