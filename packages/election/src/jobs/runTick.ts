/** Runs one tick of a job in one process: wins the job's lease, records the tick, runs the job, and records the outcome. */
import { monotonicMillis } from "@coterie/membership"
import { Clock, Duration, Effect, Random, Schema, Semaphore } from "effect"

import { LeaderLease, LeadershipLost } from "../leadership/LeaderLease.ts"
import { untilKnown } from "../leadership/untilKnown.ts"
import type { LeaseStore } from "../stores/LeaseStore.ts"
import type { Contending } from "../strategies/lease/LeaseElection.ts"
import type { Ending, Runs } from "./core/runs.ts"
import { isManual, lifetimeOf, type Tick } from "./core/ticks.ts"
import { type Opened, type OpenedTicks, readRuns } from "./jobNotes.ts"
import { findRecorded, type NotRun, recordOutcome, recordTick } from "./recordTick.ts"
import type { NextPoll } from "./sharedPolls.ts"
import type { TickLease } from "./tickLease.ts"

export { type Ending, signed } from "./core/runs.ts"
export { makeTickLease, type TickLease } from "./tickLease.ts"

/** A tick of this job at this moment. */
export const makeTick = Effect.fnUntraced(function* (job: string, period: Duration.Duration) {
  return {
    job,
    atMillis: Math.round(yield* Clock.currentTimeMillis),
    periodMillis: Math.round(Duration.toMillis(period)),
    id: Math.abs(yield* Random.nextInt).toString(36)
  } satisfies Tick
})

/** A tick, and what it needs to run. */
interface TickRun<A extends Ending, E> {
  /** Its `job` is the name of the lease. */
  readonly tick: Tick
  readonly lease: TickLease
  /** The election for that lease. */
  readonly election: Contending
  /** The ticks as they were read together with the lease, if the election has not read the lease again. */
  readonly knownTicks?: () => OpenedTicks | undefined
  /** The job. It is started at most once. */
  readonly run: Effect.Effect<A, E, LeaderLease | LeaseStore>
  /** Ends the wait with this reason, unless the job has started. */
  readonly giveUp?: Effect.Effect<string>
  /** Whether this process is still running the job for another tick, perhaps after losing the lease. */
  readonly isRunningHere?: () => boolean
  /** Whether this process is still busy with an earlier tick of the job. */
  readonly isQueued?: () => boolean
  /** Default: this tick polls by itself. */
  readonly nextPoll?: NextPoll
}

/**
 * Runs the job if this process records the tick, in the election for the job's lease. The caller reports a skip, and
 * releases the lease. `Lost` means that the job was interrupted when the lease was lost.
 */
export const runTick = Effect.fnUntraced(function* <A extends Ending, E>(job: TickRun<A, E>) {
  const { election } = job
  // A tick that is being recorded must run, because no other process will run it. So nothing gives up during a claim.
  const claiming = Semaphore.makeUnsafe(1)
  let hasStarted = false as boolean
  let runs: Opened<Runs> | undefined
  const rememberRuns = Effect.ignore(Effect.map(readRuns(job.tick.job), (read) => (runs = read)))

  const claim = Effect.gen(function* () {
    const { check } = yield* LeaderLease
    if (job.isRunningHere?.() === true) return undefined
    yield* check
    // Now, so that it shares the round trip in which the tick is recorded.
    yield* Effect.forkChild(rememberRuns, { startImmediately: true })
    const verdict = yield* recordTick(job.tick, job.lease, job.knownTicks?.())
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
  const unlessStarted = (notRun: NotRun) =>
    Effect.flatMap(claiming.take(1), () => (hasStarted ? Effect.never : Effect.succeed(notRun)))

  const result = yield* Effect.raceAllFirst([
    contend,
    Effect.flatMap(
      watch(job, () => hasStarted),
      unlessStarted
    ),
    Effect.flatMap(job.giveUp ?? Effect.never, (reason) => unlessStarted({ _tag: "Skipped", reason }))
  ])
  // Outside the leadership: a job that blocks its process for a whole lease loses it, and the election then takes the lease again.
  if (result._tag === "Ran") yield* recordOutcome(job.tick, job.lease, result, runs)
  return result
})

const isLost = Schema.is(LeadershipLost)

/** The winner usually records the tick within milliseconds, so the first poll comes sooner. */
const pollMillis = { first: 100, max: 500 }

/**
 * Ends once another process has recorded the tick, or the period is over. A lease that is expiring is waited for even
 * then: each election counts that time again, so with a short period no later tick would ever get the lease. So is a
 * store that is not responding, as the period may be over before the first call to it has returned. One tick of a
 * process is enough for that. A manual run has no period, so it waits about one lease.
 */
const watch = Effect.fnUntraced(function* <A extends Ending, E>(
  { election, isQueued, lease, nextPoll = Effect.sleep, tick }: TickRun<A, E>,
  hasStarted: () => boolean
): Effect.fn.Return<NotRun, never, LeaseStore> {
  const { explainWait = Effect.undefined, quorum } = election
  const beganAtMillis = yield* monotonicMillis
  let polledAtMillis = beganAtMillis
  let heldMillis = 0
  let downMillis = 0
  for (let withinMillis = pollMillis.first; ; withinMillis = pollMillis.max) {
    const [pause] = yield* Effect.timed(nextPoll(withinMillis))
    const pauseMillis = Math.min(Duration.toMillis(pause), withinMillis)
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
    // By either clock, because the time of day may have been set back.
    const isOver =
      Math.max((yield* Clock.currentTimeMillis) - tick.atMillis, nowMillis - beganAtMillis) >= lifetimeOf(tick)
    if (!isOver || (mayChange && (isManual(tick) || isQueued?.() !== true))) continue
    return {
      _tag: "Skipped",
      reason: whySkipped(tick, present, nowMillis - beganAtMillis),
      isStoreDown: !present
    }
  }
})

const whySkipped = (tick: Tick, isStoreUp: boolean, waitedMillis: number): string => {
  const waited = `${(waitedMillis / 1000).toFixed(1)} s`
  if (!isStoreUp) return `the store did not answer for ${waited}`
  return isManual(tick)
    ? `another run has held the job's lease for ${waited}`
    : `no process recorded its tick in ${waited}; the previous run may still hold the job's lease`
}
