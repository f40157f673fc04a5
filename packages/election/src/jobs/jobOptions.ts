/** The options of `ScheduledJobs` and `openJobs`, and of their `runOnce`. */
import { hostname } from "node:os"
import process from "node:process"

import { NodeId } from "@coterie/membership"
import {
  checkOptions,
  duration,
  OptionInvalid,
  type OptionsInput,
  Time,
  timeProblem,
  wrongOption
} from "@coterie/membership/internal/options"
import type { LoggerOption } from "@coterie/membership/internal/programLogger"
import { Duration, Effect, Schema, Struct } from "effect"

import { placeOptions, placeProblem } from "../lead/meetingPlace.ts"
import { isKubernetes, kubernetesLease } from "../lead/openStore.ts"

const Name = Schema.String.check(
  Schema.makeFilter(
    (name) => /^[A-Za-z0-9][\w.-]*$/.test(name) || "expected letters, digits and ._-, with a letter or a digit first"
  )
)

/** The limit of `lead`, so that the name of a job's lease is valid there too. */
const leaseNameLengthMax = 64

const Options = Schema.Struct({
  /** The store that all replicas reach, as for `lead`: a URL, or your `pg` pool. */
  store: Schema.requiredKey(placeOptions.store),
  /** The name of the application, the same in every replica: letters, digits and `._-`. */
  name: Name.check(Schema.isMaxLength(leaseNameLengthMax - 2)),
  /** The name of this process, which `coterie jobs` shows. Default: the host name and the process id. */
  self: Schema.optionalKey(NodeId),
  /** How long the next run waits after a crash, 500 ms to 1 day. Default 10 s, and 15 s with `kubernetes:`. */
  lease: Schema.optionalKey(Time),
  /**
   * How long a stop waits for a running job before it aborts the job's `signal`. It then waits as long again. Default
   * 10 s.
   */
  handOver: duration("10 seconds")
}).check(Schema.makeFilter((options) => placeProblem(options) ?? timeProblem(options)))

/** Options of `openJobs`. An option that is `undefined` counts as unset. */
export type OpenJobsOptions = OptionsInput<typeof Options> &
  LoggerOption & {
    /** Calls `stop()` when it is aborted. Without it, SIGTERM and SIGINT do that. */
    readonly signal?: AbortSignal | undefined
  }

/** Options of `ScheduledJobs.layer`. An option that is `undefined` counts as unset. */
export type ScheduledJobsOptions = OptionsInput<typeof Options>

const withDefaults = <A extends Omit<typeof Options.Type, "store">>(options: A, lease = Duration.seconds(10)) => ({
  ...options,
  lease: options.lease ?? lease,
  self: options.self ?? `${hostname()}-${process.pid}`
})

/** The options with every default filled in. An invalid option is a defect (`OptionInvalid`). */
export const checkJobsOptions = (of: string, input: ScheduledJobsOptions, others?: ReadonlyArray<string>) =>
  Effect.map(checkOptions(of, Options, input, others), (options) =>
    withDefaults(options, isKubernetes(options.store) ? kubernetesLease : undefined)
  )

const Settings = Schema.Struct(Struct.omit(Options.fields, ["store"])).check(
  Schema.makeFilter((options) => timeProblem(options))
)

/** The same without a store. */
export const checkJobsSettings = (input: Omit<ScheduledJobsOptions, "store">) =>
  Effect.map(checkOptions("ScheduledJobs", Settings, input), (options) => withDefaults(options))

const periodRange = { minimum: Duration.millis(100), maximum: Duration.days(366) }

/** What is wrong with a job's period, if anything. */
const periodProblem = (options: { readonly period: Duration.Duration }): ReturnType<typeof wrongOption> | undefined =>
  Duration.between(options.period, periodRange)
    ? undefined
    : wrongOption(options, "period", "must be 100 ms to 366 days")

const JobOptions = Schema.Struct({
  /** The name of the job: letters, digits and `._-`. Its lease is named `APPLICATION.JOB`, in at most 64 characters. */
  name: Name,
  /** The shortest time between two ticks, 100 ms to 366 days. Ticks less than half a period apart count as one tick. */
  period: Time,
  /**
   * How long a run may take. After that, its `signal` is aborted, the run counts as failed, and `runOnce` rejects with
   * a `TimeoutError`. A job that ignores the signal loses its lease after `handOver`. By default there is no limit.
   */
  timeout: Schema.optionalKey(Time),
  /**
   * Runs the job now, outside its schedule. The run takes the job's lease and is recorded, but uses up no tick. Default
   * false.
   */
  now: Schema.optionalKey(Schema.Boolean)
}).check(Schema.makeFilter((options) => periodProblem(options) ?? timeProblem(options)))

/** Identifies a scheduled job. Every replica must pass the same `name` and `period`. */
export type RunOnceOptions = OptionsInput<typeof JobOptions>

const Named = Schema.Struct({ name: Name })

/** The name of a job's lease. A wrong name is a defect (`OptionInvalid`). */
export const leaseNameOf = Effect.fnUntraced(function* (of: string, application: string, job: string) {
  yield* checkOptions(of, Named, { name: job })
  const name = `${application}.${job}`
  if (name.length <= leaseNameLengthMax) return name
  const detail = `name is too long: ${name} has ${name.length} characters, and may have ${leaseNameLengthMax}`
  return yield* Effect.die(new OptionInvalid({ of, option: "name", detail }))
})

/** The job's options. An invalid option is a defect (`OptionInvalid`). */
export const checkJobOptions = (input: RunOnceOptions, of = "runOnce"): Effect.Effect<typeof JobOptions.Type> =>
  checkOptions(of, JobOptions, input)
