/**
 * The last tick of each scheduled job, in one note beside the lease. Only the leader writes it, and it does so before
 * it runs the job.
 */
import { logSeldom } from "@coterie/membership/logSeldom"
import { OptionInvalid } from "@coterie/membership/options"
import { Clock, Duration, Effect, Option, Random, Stream } from "effect"

import { Election } from "../Election.ts"
import { LeaderLease } from "../leadership/LeaderLease.ts"
import { LeaseStore } from "../stores/LeaseStore.ts"
import { isOvertaken, jobsMax, judgeTick, type Tick, type Verdict, wasMissed, withTick } from "./core/ticks.ts"
import { readTicks } from "./jobNotes.ts"
import { fieldsOf } from "./tickFields.ts"
import { warnOfChangedPeriod } from "./warnOfPeriod.ts"

/** A tick of this job at this moment. */
export const makeTick = Effect.fnUntraced(function* (job: string, period: Duration.Duration) {
  return {
    job,
    atMillis: Math.round(yield* Clock.currentTimeMillis),
    periodMillis: Math.round(Duration.toMillis(period)),
    id: Math.abs(yield* Random.nextInt).toString(36)
  } satisfies Tick
})

/**
 * `run`: the tick is recorded, and only the caller may run it. `done`: another process has run it. `skipped`: it must
 * not run, and a warning says why.
 */
export type Claim = "run" | "done" | "skipped"

/** The record of one election. */
export interface JobRecord {
  /**
   * Whether another process has recorded this very tick. False while the store does not answer, and once a later tick
   * is recorded.
   */
  readonly isRecorded: (tick: Tick) => Effect.Effect<boolean>
  /**
   * One try to record a tick; undefined means try again. `wasLeading` says that this process led when the tick came. It
   * warns if `replaced`, the tick before, has not run. Fails if the record is full.
   */
  readonly claim: (
    tick: Tick,
    wasLeading: boolean,
    replaced?: Tick
  ) => Effect.Effect<Claim | undefined, OptionInvalid, LeaderLease>
}

/** Opens the record beside the lease of this name. Undefined if the election has no store with notes. */
export const openJobRecord = Effect.fnUntraced(function* (name: string) {
  const { changes, self } = yield* Election
  const store = Option.getOrUndefined(yield* Effect.serviceOption(LeaseStore))
  if (store?.notes === undefined) return undefined

  let hasFollowed = false
  yield* Stream.runForEach(changes, ({ leader }) =>
    Effect.sync(() => void (hasFollowed ||= leader !== undefined && leader !== self))
  ).pipe(Effect.forkScoped({ startImmediately: true }))

  const judge = Effect.fnUntraced(function* (tick: Tick, wasLeading: boolean) {
    const { replace, ticks } = yield* Effect.provideService(readTicks(name), LeaseStore, store)
    const context = { nowMillis: yield* Clock.currentTimeMillis, isCatchUp: hasFollowed && !wasLeading }
    return { replace, ticks, verdict: judgeTick(ticks, tick, context) }
  })

  const claim = Effect.fnUntraced(function* (tick: Tick, wasLeading: boolean, replaced: Tick | undefined) {
    const { term } = yield* LeaderLease
    const [lease, { replace, ticks, verdict }] = yield* Effect.all([store.read(name), judge(tick, wasLeading)])
    if (lease?.holder === undefined || lease.epoch !== term) return undefined
    if (verdict === "done") return yield* Effect.as(warnOfChangedPeriod(ticks, tick), "done" as const)
    if (verdict === "expired" || verdict === "unknown") return yield* Effect.as(warn(verdict, tick), "skipped" as const)
    const next = withTick(ticks, tick)
    if (next === undefined) return yield* recordFull(name)
    if (!(yield* replace({ ticks: next }, { holder: lease.holder, epoch: term }))) return undefined
    if (verdict === "dueDespiteFuture") yield* warn(verdict, tick)
    if (replaced !== undefined && wasMissed(ticks, replaced)) yield* warn("expired", replaced)
    return "run"
  })

  const record: JobRecord = {
    isRecorded: (tick) =>
      Effect.match(judge(tick, false), {
        onFailure: () => false,
        onSuccess: ({ ticks, verdict }) => verdict === "done" && !isOvertaken(ticks, tick)
      }),
    claim: (tick, wasLeading, replaced) =>
      Effect.catchTag(claim(tick, wasLeading, replaced), "LeaseStoreError", ({ message }) =>
        Effect.logWarning("the job waits, because its tick cannot be recorded", {
          job: tick.job,
          reason: message
        }).pipe(logSeldom(`tick not recorded: ${name}`), Effect.as(undefined))
      )
  }
  return record
})

const warnings = {
  dueDespiteFuture:
    "the job's last tick is recorded in the future, so it may run twice; check the clocks of all machines",
  expired: "the job was skipped, because no leader could record its tick within a period",
  unknown: "the job is not caught up, because the store has no record of it; an earlier leader may have run it"
} satisfies Partial<Record<Verdict, string>>

const warn = (verdict: keyof typeof warnings, tick: Tick) => Effect.logWarning(warnings[verdict], fieldsOf(tick))

const recordFull = (name: string) =>
  new OptionInvalid({
    of: "runOnce",
    option: "name",
    detail: `the election ${name} already has ${jobsMax} jobs; put further jobs into an election with another name`
  })
