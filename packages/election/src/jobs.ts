/**
 * Scheduled jobs for programs that do not use Effect: every replica calls `runOnce` at each tick of its scheduler, and
 * one of them runs the job.
 */
import { setImmediate } from "node:timers/promises"

import { OptionInvalid } from "@coterie/membership/internal/options"
import { checkLogger, layerLogger } from "@coterie/membership/internal/programLogger"
import { Duration, Effect, Exit, Layer, Predicate, Scope } from "effect"

import { checkJobsOptions, type OpenJobsOptions, type RunOnceOptions } from "./jobs/jobOptions.ts"
import type { RunResult } from "./jobs/jobRunner.ts"
import { scheduler } from "./jobs/jobScheduler.ts"
import type { JobStatus } from "./jobs/jobStatus.ts"
import { jobsWitness, makeJobs } from "./jobs/makeJobs.ts"
import { checkSignal } from "./lead/checkSignal.ts"
import { openStore } from "./lead/openStore.ts"
import type { Leading } from "./lead/promiseWork.ts"
import { untilProcessStops } from "./lead/untilProcessStops.ts"

export { type OpenJobsOptions, type RunOnceOptions } from "./jobs/jobOptions.ts"
export { type RunResult } from "./jobs/jobRunner.ts"
export { type JobStatus } from "./jobs/jobStatus.ts"
export { type Leading } from "./lead/promiseWork.ts"

/** `openJobs` returns this handle, through which one replica runs the application's scheduled jobs. */
export interface Jobs {
  /**
   * Call it in every replica at each tick. One call runs `job` with `{ signal, token, check }`, and then resolves with
   * `"here"` or rejects with the job's error. The others resolve with `"elsewhere"` as soon as the tick is recorded.
   * `"skipped"` comes with a warning.
   */
  readonly runOnce: (options: RunOnceOptions, job: (leading: Leading) => unknown) => Promise<RunResult>
  /**
   * Reads how the last run of the job with this name went, in whichever replica. For a run without an outcome, that
   * takes up to 10 s.
   */
  readonly status: (name: string) => Promise<JobStatus>
  /** Starts no more jobs, waits for the running ones, and closes the connections to the store. */
  readonly stop: () => Promise<void>
}

/**
 * Opens the scheduled jobs of an application. Resolves without waiting for the store, and rejects if an option is
 * invalid. Without `options.signal`, SIGTERM and SIGINT call `stop()`, and then end the process unless it has listeners
 * of its own for them.
 *
 * @example
 *   import { openJobs } from "@coterie/election/jobs"
 *
 *   const jobs = await openJobs({ store: "sqlite:coterie.db", name: "shop" })
 *   // Call this from your scheduler, in every process.
 *   await jobs.runOnce({ name: "report", period: "1h" }, () => console.log("reporting"))
 *   await jobs.stop()
 */
export const openJobs = async (options: OpenJobsOptions): Promise<Jobs> => {
  if (!Predicate.isObject(options)) throw refusal("openJobs", "", "the argument must be { store, name }")
  checkLogger("openJobs", options.logger)
  checkSignal("openJobs", options.signal)
  const scope = Scope.makeUnsafe()
  const close = Scope.close(scope, Exit.void)
  const { base, jobs, settings } = await Effect.runPromise(
    Effect.onError(Scope.provide(open(options), scope), () => close),
    { scheduler }
  )

  const run = <A, E>(effect: Effect.Effect<A, E>) => Effect.runPromiseWith(base)(effect, { scheduler })
  const { ended, signal } =
    options.signal === undefined
      ? untilProcessStops(2 * Duration.toMillis(settings.handOver) + lastWordsMillis)
      : { signal: options.signal, ended: () => {} }
  // After SIGTERM or SIGINT, `ended` may end the process. The callers of `runOnce` get their results first.
  const letCallersRun = () => (options.signal === undefined && signal.aborted ? setImmediate() : undefined)
  let stopped: Promise<void> | undefined
  const stop = (): Promise<void> => {
    signal.removeEventListener("abort", onAbort)
    return (stopped ??= run(Effect.andThen(jobs.stop, close)).then(letCallersRun).finally(ended))
  }
  const onAbort = () => void stop()
  if (signal.aborted) onAbort()
  else signal.addEventListener("abort", onAbort)

  const runOnce = Effect.fnUntraced(function* (given: RunOnceOptions, job: (leading: Leading) => unknown) {
    if (!Predicate.isFunction(job))
      return yield* refusal("runOnce", "job", "the second argument must be the job, a function")
    return yield* jobs.runOnce(given, (leading) => Effect.promise(async () => job(leading)))
  })
  const status = Effect.fnUntraced(function* (name: string) {
    if (stopped !== undefined) return yield* refusal("status", "", "the jobs were stopped")
    return yield* jobs.status(name)
  })
  return { runOnce: (given, job) => run(runOnce(given, job)), status: (name) => run(status(name)), stop }
}

/** Time to log which jobs a stop has abandoned. */
const lastWordsMillis = 50

const open = Effect.fnUntraced(function* (options: OpenJobsOptions) {
  const base = yield* Layer.build(layerLogger(options.logger))
  return yield* Effect.gen(function* () {
    const settings = yield* checkJobsOptions("openJobs", options, ["signal", "logger"])
    const store = yield* Layer.build(yield* openStore(settings.store, settings.lease))
    const witness = yield* Effect.provide(jobsWitness(settings), store)
    const jobs = yield* Effect.provide(makeJobs({ ...settings, witness }), store)
    return { base, jobs, settings }
  }).pipe(Effect.provide(base))
})

const refusal = (of: string, option: string, detail: string) => new OptionInvalid({ of, option, detail })
