/** Reads the outcome of a job's last run, and writes nothing. */
import { monotonicMillis } from "@coterie/membership"
import { DateTime, Duration, Effect, Layer, Result, Schema } from "effect"

import { silenceOf } from "../engines/core/silenceOf.ts"
import { openStore } from "../lead/openStore.ts"
import { type Lease, LeaseStore, type LeaseStoreError } from "../stores/LeaseStore.ts"
import { isUnused, ReadOnly } from "../stores/readOnly.ts"
import { nodeOf } from "../strategies/lease/core/leaseContenderState.ts"
import { signerOf } from "./core/runs.ts"
import { manualEntryOf } from "./core/ticks.ts"
import { readRuns, readTicks } from "./jobNotes.ts"

/**
 * Describes the last run of a job. Times are in ISO 8601, by the clock of the process that ran it. What is not known is
 * `null`.
 */
export const JobStatus = Schema.Struct({
  /** The name of the job's lease, `APPLICATION.JOB`. */
  name: Schema.String,
  /**
   * When the last scheduled run was due; `null` if the store has no record of one. The other fields count manual runs
   * too.
   */
  lastTick: Schema.NullOr(Schema.String),
  /** The `self` of the process that ran it. */
  ranOn: Schema.NullOr(Schema.String),
  /**
   * `succeeded`, `failed`, `running` or `interrupted`. It is `unknown` if version 1.0 ran the job, if its record cannot
   * be read, or if the lease is too long to see a renewal in time.
   */
  outcome: Schema.NullOr(Schema.Literals(["succeeded", "failed", "running", "interrupted", "unknown"])),
  /** How long it took. */
  durationMillis: Schema.NullOr(Schema.Finite),
  /**
   * Why it failed: the first line of the error's message, up to 200 characters. With `unknown`, it says that the record
   * cannot be read.
   */
  error: Schema.NullOr(Schema.String),
  /** When the last successful run ended. */
  lastSuccess: Schema.NullOr(Schema.String)
})
/** Describes the last run of a job. */
export type JobStatus = typeof JobStatus.Type

/** The store of this URL, opened so that it creates no file and no table. */
export const storeToRead = (url: string): Layer.Layer<LeaseStore, LeaseStoreError> =>
  Layer.provide(Layer.unwrap(openStore(url)), Layer.succeed(ReadOnly, true))

const pollMillis = 200

/** A holder renews after a third of its lease, and retries soon. The minimum allows for a busy machine. */
const renewalMillisOf = ({ ttlMillis }: Lease): number => Math.max(2000, 0.6 * ttlMillis)

/**
 * Reads the status of the job with this lease. It waits up to `timeout` for a slow store, and to see the lease of a run
 * without an outcome renewed.
 */
export const readJobStatus = Effect.fnUntraced(function* (
  name: string,
  timeout: Duration.Duration
): Effect.fn.Return<JobStatus, LeaseStoreError, LeaseStore> {
  const endMillis = (yield* monotonicMillis) + Duration.toMillis(timeout)
  let first: { readonly lease: Lease; readonly atMillis: number } | undefined
  for (;;) {
    const atMillis = yield* monotonicMillis
    const { held, status } = yield* readUntil(name, endMillis)
    if (held === undefined) return status
    if (first?.lease.epoch !== held.epoch) first = { lease: held, atMillis: yield* monotonicMillis }
    if (held.seq !== first.lease.seq) return { ...status, outcome: "running", ranOn: nodeOf(held.holder ?? "") }
    if (atMillis - first.atMillis >= renewalMillisOf(held)) return status
    if (atMillis >= endMillis) return { ...status, outcome: "unknown" }
    yield* Effect.sleep(pollMillis)
  }
})

/**
 * A store's own timeout is short, because it is meant for renewals. So a read that timed out is repeated while another
 * one fits.
 */
const readUntil = Effect.fnUntraced(function* (name: string, endMillis: number) {
  for (;;) {
    const [took, read] = yield* Effect.timed(Effect.result(readOnce(name)))
    const isSlow = Result.isFailure(read) && silenceOf(read.failure).cause === "timedOut"
    const hasTime = (yield* monotonicMillis) + pollMillis + Duration.toMillis(took) <= endMillis
    if (!isSlow || !hasTime) return yield* Effect.fromResult(read)
    yield* Effect.sleep(pollMillis)
  }
})

/** The status, supposing that the job is not running. `held` is the lease if its holder may still be running the job. */
const readOnce = Effect.fnUntraced(function* (name: string) {
  // In this order: a run that has released its lease has recorded its outcome.
  const { isUnreadable, ticks } = yield* Effect.catchIf(readTicks(name), isUnused, () =>
    Effect.succeed({ isUnreadable: false, ticks: [] })
  )
  if (isUnreadable) return { status: { name, ...noRecord, ...unreadable }, held: undefined }
  const tick = ticks.findLast(({ job }) => job === name || job === manualEntryOf(name))
  if (tick === undefined) return { status: { name, ...noRecord }, held: undefined }
  const lease = yield* LeaseStore.use((store) => store.read(name))
  const { isUnreadable: lacksOutcomes, lastSuccess, recent } = yield* readRuns(name)
  const run = recent.find(({ id }) => id === tick.id)
  const signer = signerOf(tick)
  const scheduled = ticks.find(({ job }) => job === name)
  const status: JobStatus = {
    name,
    ...noRecord,
    lastTick: scheduled === undefined ? null : timeOf(scheduled.atMillis),
    ranOn: signer ?? null,
    outcome: signer === undefined ? "unknown" : "interrupted",
    ...(run && { outcome: run.outcome, durationMillis: run.durationMillis, error: run.error ?? null }),
    ...(lastSuccess && { lastSuccess: timeOf(lastSuccess.endedAtMillis) })
  }
  if (lacksOutcomes) return { status: { ...status, ...unreadable }, held: undefined }
  const isRunnersLease = lease?.holder !== undefined && (signer === undefined || nodeOf(lease.holder) === signer)
  return { status, held: run === undefined && isRunnersLease ? lease : undefined }
})

const noRecord = {
  lastTick: null,
  ranOn: null,
  outcome: null,
  durationMillis: null,
  error: null,
  lastSuccess: null
}

const unreadable = {
  outcome: "unknown",
  error: "its record in the store cannot be read; the next run replaces it"
} as const

const timeOf = (millis: number): string => DateTime.formatIso(DateTime.makeUnsafe(millis))
