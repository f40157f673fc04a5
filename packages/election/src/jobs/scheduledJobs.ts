/**
 * `runOnce` of the handle: keeps the latest tick of each job, and runs it when this process leads and the record allows
 * it.
 */
import { checkOptions, OptionInvalid, Time, warnOfUnknown } from "@coterie/membership/options"
import { type Duration, Effect, Fiber, Latch, Predicate, Schema } from "effect"

import { Election } from "../Election.ts"
import type { Leading } from "../lead/promiseWork.ts"
import { LeaderLease } from "../leadership/LeaderLease.ts"
import { retryDelay } from "../leadership/untilKnown.ts"
import { isBefore, type Tick } from "./core/ticks.ts"
import { type HandleWatch, makeHandleWatch } from "./handleWarnings.ts"
import { periodProblem } from "./jobOptions.ts"
import { type JobRecord, makeTick, openJobRecord } from "./jobRecord.ts"
import { fieldsOf } from "./tickFields.ts"

const Options = Schema.Struct({
  /** The name of the job, the same in every process: 1 to 64 letters, digits, spaces and `._:/-`. */
  name: Schema.String.check(
    Schema.makeFilter((name) => /^[\w .:/-]{1,64}$/.test(name) || "expected 1 to 64 letters, digits, spaces and ._:/-")
  ),
  /** The shortest time between two ticks, 100 ms to 366 days. Ticks less than half a period apart count as one tick. */
  period: Time
}).check(Schema.makeFilter((options) => periodProblem(options)))

/** Identifies a scheduled job. One election serves up to 200 jobs, and needs a `store` for them. */
export type JobOptions = (typeof Options)["~type.make.in"]

/** A tick that has not been claimed yet. */
interface Pending {
  readonly tick: Tick
  readonly wasLeading: boolean
  /** The job's tick before this one, if this process never claimed it. */
  readonly replaced: Tick | undefined
  readonly job: (leading: Leading) => unknown
  /** The caller of `runOnce`, while it waits. */
  caller: PromiseWithResolvers<void> | undefined
}

/** What the callers of `runOnce` and the leader share. */
interface Jobs {
  readonly pending: Map<string, Pending>
  /** Opened by each tick. */
  readonly ticked: Latch.Latch
  isLeading: boolean
  /** Number of claims and jobs in progress. */
  running: number
  /** Told of each tick that a later one replaces. */
  onReplaced?: ((tick: Tick) => void) | undefined
  /** Gives the warnings that only this way of running jobs needs. */
  watch?: HandleWatch
}

/**
 * `runOnce`, and the effect that runs its jobs in the election of this name. When that is interrupted, running jobs get
 * `handOver` to end.
 */
export const makeScheduledJobs = (store: unknown) => {
  const jobs: Jobs = { pending: new Map(), ticked: Latch.makeUnsafe(), isLeading: false, running: 0 }

  const runOnce = async (options: JobOptions, job: Pending["job"]): Promise<void> => {
    if (store === undefined)
      throw refusal("peers", "needs a store, which keeps the job's last tick; peers keep no such record")
    if (!Predicate.isFunction(job)) throw refusal("job", "the second argument must be the job, a function")
    const { name, period } = Effect.runSync(checkOptions("runOnce", Options, options))
    jobs.watch?.log(warnOfUnknown("runOnce", Object.keys(Options.fields), options))
    const tick = Effect.runSync(makeTick(name, period))
    const caller = jobs.isLeading ? Promise.withResolvers<void>() : undefined
    const last = jobs.pending.get(name)
    release(last)
    const isNext = last !== undefined && isBefore(last.tick, tick)
    if (isNext) jobs.onReplaced?.(last.tick)
    const replaced = isNext ? last.tick : last?.replaced
    jobs.pending.set(name, { tick, job, caller, replaced, wasLeading: jobs.isLeading })
    jobs.watch?.ticked(tick)
    jobs.ticked.openUnsafe()
    return caller?.promise
  }

  const serve = Effect.fnUntraced(function* (name: string, handOver: Duration.Duration) {
    const election = yield* Election
    const record = yield* openJobRecord(name)
    if (record === undefined) return yield* Effect.never
    jobs.watch = yield* makeHandleWatch({ store, name }, record)
    return yield* election.whileLeader(runPending(jobs, record, handOver)).pipe(Effect.ignore, Effect.forever)
  }, Effect.scoped)

  return { runOnce, serve }
}

const refusal = (option: string, detail: string) => new OptionInvalid({ of: "runOnce", option, detail })

/** Lets the caller go on. If the job still runs later, its failure is logged. */
const release = (pending: Pending | undefined): void => {
  pending?.caller?.resolve()
  if (pending !== undefined) pending.caller = undefined
}

/** Claims one tick after the other, for one leadership. */
const runPending = Effect.fnUntraced(function* (jobs: Jobs, record: JobRecord, handOver: Duration.Duration) {
  const { check, term } = yield* LeaderLease
  const runSync = Effect.runSyncWith(yield* Effect.context())
  const leading: Leading = { signal: yield* Effect.abortSignal, token: term, check: () => runSync(check) }
  jobs.isLeading = true
  yield* Effect.addFinalizer(() => endLeading(jobs, handOver))
  for (;;) {
    const [due] = jobs.pending.values()
    if (due === undefined) {
      jobs.ticked.closeUnsafe()
      yield* jobs.ticked.await
    } else {
      // Detached: a tick that is being recorded must run, because no other process will run it.
      const claiming = yield* Effect.forkDetach(counted(jobs, claimAndStart(jobs, record, due, leading)), {
        startImmediately: true
      })
      if (!(yield* Fiber.join(claiming))) yield* Effect.sleep(retryDelay)
    }
  }
})

/**
 * Waits for running jobs as long as the lease lasts. After a loss that is no time at all, so a long job never delays
 * the next leadership.
 */
const endLeading = Effect.fnUntraced(function* (jobs: Jobs, handOver: Duration.Duration) {
  const { check } = yield* LeaderLease
  jobs.isLeading = false
  for (const pending of jobs.pending.values()) release(pending)
  const runSync = Effect.runSyncWith(yield* Effect.context())
  // This process still holds the lease, so no other one runs the tick. A successor that starts later will not even see it.
  jobs.onReplaced = (tick) => runSync(warnOfSkip(tick))
  const untilIdle = Effect.gen(function* () {
    while (jobs.running > 0) yield* Effect.andThen(check, Effect.sleep(20))
  })
  yield* Effect.timeoutOrElse(Effect.ignore(untilIdle), {
    duration: handOver,
    orElse: () => Effect.logWarning("a job has not ended within handOver, and is no longer waited for")
  })
  jobs.onReplaced = undefined
})

const warnOfSkip = (tick: Tick) =>
  Effect.logWarning(
    "the job was skipped, because the handover is waiting for a running job; give a long job an election of its own",
    fieldsOf(tick)
  )

/** Starts the job if this process records its tick. False if the tick must be claimed again. */
const claimAndStart = Effect.fnUntraced(function* (jobs: Jobs, record: JobRecord, due: Pending, leading: Leading) {
  const { replaced, tick, wasLeading } = due
  // While the claim is in progress, so that a later leadership of this process cannot run the tick too.
  jobs.pending.delete(tick.job)
  const claim = yield* Effect.catchTag(record.claim(tick, wasLeading, replaced), "OptionInvalid", (full) =>
    Effect.as(fail(due, full), "skipped")
  )
  if (claim === "run" || claim === "skipped") jobs.watch?.settled(tick)
  if (claim === "run") yield* Effect.forkDetach(counted(jobs, runJob(due, leading)), { startImmediately: true })
  else if (claim !== undefined || jobs.pending.has(tick.job)) release(due)
  else {
    jobs.pending.set(tick.job, due)
    jobs.ticked.openUnsafe()
    if (!jobs.isLeading) release(due)
  }
  return claim !== undefined
})

const runJob = (due: Pending, leading: Leading): Effect.Effect<void> =>
  Effect.matchEffect(
    Effect.tryPromise(async () => due.job(leading)),
    {
      onSuccess: () => Effect.sync(() => release(due)),
      onFailure: ({ cause }) => fail(due, cause)
    }
  )

const counted = <A, R>(jobs: Jobs, effect: Effect.Effect<A, never, R>) =>
  Effect.acquireUseRelease(
    Effect.sync(() => jobs.running++),
    () => effect,
    () => Effect.sync(() => jobs.running--)
  )

const fail = ({ caller, tick }: Pending, cause: unknown): Effect.Effect<void> =>
  caller === undefined
    ? Effect.logError("a scheduled job failed", { job: tick.job }, cause)
    : Effect.sync(() => caller.reject(cause))
