/** One tick of a job in one process, for `openJobs` and `coterie lead --period`: win the job's lease, record the tick, run, record the outcome. */
import { monotonicMillis } from "@coterie/membership"
import { logSeldom } from "@coterie/membership/logSeldom"
import { Clock, Duration, Effect, Schedule, Schema, Semaphore } from "effect"

import { Election } from "../Election.ts"
import { LeaderLease, LeadershipLost } from "../LeaderLease.ts"
import { untilKnown } from "../leadership/untilKnown.ts"
import type { LeaseStore, LeaseStoreError } from "../LeaseStore.ts"
import { type Ending, hasRun, type Run, shortError, withRun } from "./core/runs.ts"
import { isBefore, judgeTick, type Tick } from "./core/ticks.ts"
import { readRuns, readTicks } from "./jobNotes.ts"
import { fieldsOf } from "./tickFields.ts"
import type { TickLease } from "./tickLease.ts"

export { type Ending, signed } from "./core/runs.ts"
export { makeTickLease, type TickLease } from "./tickLease.ts"

/** Why this process did not run a tick. */
export type NotRun =
  | { readonly _tag: "Elsewhere" }
  | { readonly _tag: "Skipped"; readonly reason: string; readonly isStoreDown?: boolean }

/** A tick, and what it needs to run. */
export interface TickRun<A extends Ending, E> {
  /** Its `job` is the name of the lease. */
  readonly tick: Tick
  readonly lease: TickLease
  /** The job. It is started at most once. */
  readonly run: Effect.Effect<A, E, LeaderLease>
  /** Ends the wait with this reason, unless the job has started. */
  readonly giveUp?: Effect.Effect<string>
  /** Whether this process is still running the job for another tick, perhaps after losing the lease. */
  readonly isRunningHere?: () => boolean
  /** Whether this process is still busy with an earlier tick of the job. */
  readonly isQueued?: () => boolean
}

/** Runs the job if this process records the tick, in the election for the job's lease. The caller reports a skip, and releases the lease. `Lost` means that the job was interrupted when the lease was lost. */
export const runTick = Effect.fnUntraced(function* <A extends Ending, E>(job: TickRun<A, E>) {
  const election = yield* Election
  // A tick that is being recorded must run, because no other process will run it. So nothing gives up during a claim.
  const claiming = yield* Semaphore.make(1)
  let hasStarted = false as boolean

  const claim = Effect.gen(function* () {
    const { check } = yield* LeaderLease
    const verdict = yield* Effect.andThen(check, tryClaim(job))
    if (verdict === "recorded") yield* Effect.map(check, () => (hasStarted = true))
    return verdict
  })
  const claimAndRun = Effect.gen(function* () {
    const verdict = yield* untilKnown(claiming.withPermit(claim))
    if (verdict !== "recorded") return verdict
    const [took, ending] = yield* Effect.timed(job.run)
    return { _tag: "Ran", ending, took } as const
  })
  const contend = untilKnown(
    Effect.catchIf(election.whileLeader(claimAndRun), isLost, () =>
      Effect.succeed(hasStarted ? ({ _tag: "Lost" } as const) : undefined)
    )
  )
  const wait = Effect.gen(function* () {
    const notRun = yield* Effect.raceFirst(
      watch(job, () => hasStarted),
      Effect.map(job.giveUp ?? Effect.never, skipped)
    )
    yield* claiming.take(1)
    return hasStarted ? yield* Effect.never : notRun
  })

  const result = yield* Effect.raceFirst(contend, wait)
  // Outside the leadership: a job that blocks its process for a whole lease loses it, and the election then takes the lease again.
  if (result._tag === "Ran") yield* recordOutcome(job, result.ending, result.took)
  return result
})

const isLost = Schema.is(LeadershipLost)

const skipped = (reason: string): NotRun => ({ _tag: "Skipped", reason })

const judge = Effect.fnUntraced(function* (tick: Tick) {
  const { replace, ticks } = yield* readTicks(tick.job)
  const verdict = judgeTick(ticks, tick, { nowMillis: yield* Clock.currentTimeMillis, isCatchUp: false })
  const record = { ticks: [...ticks.filter(({ job }) => job !== tick.job), tick] }
  if (verdict !== "done") return { verdict, settled: undefined, replace, record }
  const isOvertaken = ticks.some((last) => last.job === tick.job && isBefore(tick, last))
  const settled: NotRun =
    isOvertaken && !hasRun(yield* readRuns(tick.job), tick)
      ? skipped("a later tick has run, and the store shows no run of this tick")
      : { _tag: "Elsewhere" }
  return { verdict, settled, replace, record }
})

/** Undefined until another process has recorded this tick or a later one, and while the store does not answer. */
export const findRecorded = (tick: Tick): Effect.Effect<NotRun | undefined, never, LeaseStore> =>
  Effect.match(judge(tick), { onFailure: () => undefined, onSuccess: ({ settled }) => settled })

/** One try to record the tick; undefined means try again. */
const tryClaim = <A extends Ending, E>({ isRunningHere, lease, tick }: TickRun<A, E>) =>
  Effect.gen(function* () {
    const by = lease.holder()
    if (by === undefined || isRunningHere?.() === true) return undefined
    const { record, replace, settled, verdict } = yield* judge(tick)
    if (settled !== undefined) return settled
    if (verdict === "expired") return skipped("its period was over when this process got the job's lease")
    if (!(yield* replace(record, by))) return undefined
    if (verdict === "dueDespiteFuture") yield* Effect.logWarning(recordedInFuture, fieldsOf(tick))
    return "recorded" as const
  }).pipe(
    Effect.catch(({ message }: LeaseStoreError) =>
      Effect.logWarning("the job waits, because its tick cannot be recorded", {
        job: tick.job,
        reason: message
      }).pipe(logSeldom(`tick not recorded: ${tick.job}`), Effect.as(undefined))
    )
  )

const recordedInFuture =
  "the job's last tick is recorded in the future, so it may run twice; check the clocks of all machines"

/** The winner usually records the tick within milliseconds, so the first polls come sooner. */
const pollMillis = { first: 50, max: 500 }

/**
 * Ends once another process has recorded the tick, or the period is over. A lease that is expiring is waited for even then: each election
 * counts that time anew, so with a short period no later tick would ever get the lease. So is a store that is not responding, as the period
 * may be over before the first call to it has returned. One tick of a process is enough for that.
 */
const watch = Effect.fnUntraced(function* <A extends Ending, E>(
  { isQueued, lease, tick }: TickRun<A, E>,
  hasStarted: () => boolean
): Effect.fn.Return<NotRun, never, Election | LeaseStore> {
  const { explainWait = Effect.undefined, quorum } = yield* Election
  const beganAtMillis = yield* monotonicMillis
  let [polledAtMillis, heldMillis, downMillis] = [beganAtMillis, 0, 0]
  for (let pauseMillis = pollMillis.first; ; pauseMillis = Math.min(2 * pauseMillis, pollMillis.max)) {
    yield* Effect.sleep(pauseMillis)
    if (hasStarted()) return yield* Effect.never
    const recorded = yield* findRecorded(tick)
    if (recorded !== undefined) return recorded
    const { present } = yield* quorum
    const nowMillis = yield* monotonicMillis
    if (!present) downMillis += nowMillis - polledAtMillis
    polledAtMillis = nowMillis
    // Counted in pauses, so that a stall of this process does not pass for a holder that kept renewing.
    heldMillis = present && (yield* explainWait) === undefined ? heldMillis + pauseMillis : 0
    const mayChange = (present ? heldMillis : downMillis) <= Duration.toMillis(lease.length) + pollMillis.max
    const isOver = (yield* Clock.currentTimeMillis) - tick.atMillis >= tick.periodMillis
    if (!isOver || (mayChange && isQueued?.() !== true)) continue
    const waited = `${((nowMillis - beganAtMillis) / 1000).toFixed(1)} s`
    const reason = present
      ? `no process recorded its tick in ${waited}; the previous run may still hold the job's lease`
      : `the store did not answer for ${waited}`
    return { _tag: "Skipped", reason, isStoreDown: !present }
  }
})

/** Tries for as long as one lease lasts. Without the outcome, the run shows as interrupted. */
const recordOutcome = Effect.fnUntraced(function* <A extends Ending, E>(
  { lease, tick }: TickRun<A, E>,
  { error, outcome }: Ending,
  took: Duration.Duration
) {
  const run: Run = {
    id: tick.id,
    atMillis: tick.atMillis,
    endedAtMillis: Math.round(yield* Clock.currentTimeMillis),
    durationMillis: Math.round(Duration.toMillis(took)),
    outcome,
    ...(error !== undefined && { error: shortError(error) })
  }
  const write = Effect.gen(function* () {
    const { replace, ...runs } = yield* readRuns(tick.job)
    const by = lease.holder()
    return by !== undefined && (yield* replace(withRun(runs, run), by))
  })
  yield* Effect.orElseSucceed(write, () => false).pipe(
    Effect.repeat({ until: (isWritten) => isWritten, schedule: Schedule.spaced(pollMillis.max) }),
    Effect.timeoutOrElse({
      duration: lease.length,
      orElse: () => Effect.logWarning("the job's outcome could not be recorded", { ...fieldsOf(tick), outcome })
    })
  )
})
