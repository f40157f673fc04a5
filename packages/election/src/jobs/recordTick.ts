/** What a tick reads and writes in the notes beside its job's lease. */
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Clock, Duration, Effect, Schedule } from "effect"

import type { LeaseStore, LeaseStoreError } from "../stores/LeaseStore.ts"
import { type Ending, hasRun, type Run, type Runs, shortError, withRun } from "./core/runs.ts"
import { asRecorded, isManual, isOvertaken, judgeTick, manualEntryOf, type Tick } from "./core/ticks.ts"
import { type Opened, type OpenedTicks, readRuns, readTicks } from "./jobNotes.ts"
import { fieldsOf } from "./tickFields.ts"
import type { TickLease } from "./tickLease.ts"

/** Why this process did not run a tick. */
export type NotRun =
  | { readonly _tag: "Elsewhere" }
  | { readonly _tag: "Skipped"; readonly reason: string; readonly isStoreDown?: boolean }

const skipped = (reason: string): NotRun => ({ _tag: "Skipped", reason })

const judge = Effect.fnUntraced(function* (tick: Tick, known?: OpenedTicks) {
  const { replace, ticks } = known ?? (yield* readTicks(tick.job))
  const verdict = isManual(tick) ? "due" : judgeTick(ticks, tick, yield* Clock.currentTimeMillis)
  const entry = isManual(tick) ? { ...tick, job: manualEntryOf(tick.job) } : asRecorded(ticks, tick)
  const record = { ticks: [...ticks.filter(({ job }) => job !== entry.job), entry] }
  if (verdict !== "done") return { verdict, settled: undefined, replace, record }
  if (tick.isPast !== true) yield* warnOfChangedPeriod(ticks, tick)
  const settled: NotRun =
    tick.isPast !== true && isOvertaken(ticks, tick) && !hasRun(yield* readRuns(tick.job), tick)
      ? skipped("a later tick has run, and the store shows no run of this tick")
      : { _tag: "Elsewhere" }
  return { verdict, settled, replace, record }
})

/** Undefined until another process has recorded this tick or a later one, and while the store does not answer. */
export const findRecorded = (tick: Tick, known?: OpenedTicks): Effect.Effect<NotRun | undefined, never, LeaseStore> =>
  Effect.match(judge(tick, known), { onFailure: () => undefined, onSuccess: ({ settled }) => settled })

/**
 * One try to record the tick; undefined means try again. `known` saves a read, unless the ticks have changed since.
 * Only a write can show that they have not, so `known` is never a reason to skip the tick.
 */
export const recordTick = Effect.fnUntraced(
  function* (
    tick: Tick,
    lease: TickLease,
    known: OpenedTicks | undefined
  ): Effect.fn.Return<NotRun | "recorded" | undefined, LeaseStoreError, LeaseStore> {
    const by = lease.holder()
    if (by === undefined) return undefined
    const guess = known && (yield* judge(tick, known))
    if (guess?.verdict === "due" && (yield* guess.replace(guess.record, by))) return "recorded"
    const { record, replace, settled, verdict } = yield* judge(tick)
    if (settled !== undefined) return settled
    if (verdict === "expired") return skipped("its period was over when this process got the job's lease")
    if (!(yield* replace(record, by))) return undefined
    if (verdict === "dueDespiteFuture") yield* Effect.logWarning(recordedInFuture, fieldsOf(tick))
    return "recorded"
  },
  (recording, { job }) =>
    recording.pipe(
      Effect.catch(({ message }) =>
        Effect.logWarning("the job waits, because its tick cannot be recorded", { job, reason: message }).pipe(
          logSeldom(`tick not recorded: ${job}`),
          Effect.as(undefined)
        )
      )
    )
)

const recordedInFuture =
  "the job's last tick is recorded in the future, so it may run twice; check the clocks of all machines"

/**
 * Tries for 10 s. Without the outcome, the run shows as interrupted. `known` saves a read, unless the runs have changed
 * since.
 */
export const recordOutcome = Effect.fnUntraced(function* (
  tick: Tick,
  lease: TickLease,
  { ending, took }: { readonly ending: Ending; readonly took: Duration.Duration },
  known?: Opened<Runs>
) {
  const { error, outcome } = ending
  const run: Run = {
    id: tick.id,
    atMillis: tick.atMillis,
    periodMillis: tick.periodMillis,
    endedAtMillis: Math.round(yield* Clock.currentTimeMillis),
    durationMillis: Math.round(Duration.toMillis(took)),
    outcome,
    ...(error !== undefined && { error: shortError(error) })
  }
  const write = ({ replace, ...runs }: Opened<Runs>) => {
    const by = lease.holder()
    return by === undefined ? Effect.succeed(false) : replace(withRun(runs, run), by)
  }
  const readAndWrite = () =>
    Effect.flatMap(readRuns(tick.job), write).pipe(
      Effect.orElseSucceed(() => false),
      Effect.repeat({ until: (isWritten) => isWritten, schedule: Schedule.spaced("500 millis") })
    )
  yield* (known === undefined ? Effect.succeed(false) : write(known)).pipe(
    Effect.orElseSucceed(() => false),
    Effect.filterOrElse((isWritten) => isWritten, readAndWrite),
    Effect.timeoutOrElse({
      duration: 10_000,
      orElse: () => Effect.logWarning("the job's outcome could not be recorded", { ...fieldsOf(tick), outcome })
    })
  )
})

/** Warns if a tick counts as done and the period has changed. The recorded tick may then belong to another schedule. */
const warnOfChangedPeriod = (record: ReadonlyArray<Tick>, tick: Tick): Effect.Effect<void> => {
  const last = record.find(({ job }) => job === tick.job)
  if (last === undefined || last.periodMillis === tick.periodMillis) return Effect.void
  return Effect.logWarning(
    "the job's period has changed, and this tick counts as done because the job has just run with the other period",
    { ...fieldsOf(tick), periodMillis: tick.periodMillis, otherPeriodMillis: last.periodMillis }
  ).pipe(logSeldom(`period changed: ${tick.job}`))
}
