/** Tells operators how the copies of this process are doing: in the log, as metrics, and by way of the coordinator. */
import { replicaAgeMillis } from "@coterie/election"
import { leaseClock } from "@coterie/election/internal/driveCore"
import { Cause, Effect, Metric } from "effect"

import type { CopiesReport } from "../core/copyMessages.ts"
import { clockDrift } from "../core/timing.ts"
import { type CopiesState, hasCaughtUp, stateOfCopy } from "../host/core/hostCopies.ts"

const loadsTotal = Metric.counter("shards_copy_loads_total", {
  description: "Times that this process began to load the state of a shard",
  incremental: true
})
const failuresTotal = Metric.counter("shards_copy_failures_total", {
  description: "Times that open or catchUp failed or hung in this process",
  incremental: true
})
const copiesGauge = Metric.gauge("shards_copies", {
  description: "Copies of shards' state in this process, by state: loading, failing, behind or warm"
})
const ageGauge = Metric.gauge("shards_copy_age_seconds", {
  description: "Age of the oldest loaded copy in this process"
})

/** When the database is away, every copy fails every interval. The log gets one line in this time. */
const logEveryMillis = 10_000

/** A report has so many ages and errors: it must fit into a renewal. */
const agesMax = 500
const errorsMax = 20

/** Makes what counts and logs the loads and failures of copies. */
export const makeCopyEvents = Effect.fnUntraced(function* (name: string) {
  const nowMillis = yield* leaseClock
  const loads = Metric.withAttributes(loadsTotal, { space: name })
  const failures = Metric.withAttributes(failuresTotal, { space: name })
  yield* Metric.update(failures, 0)
  let logged = { atMillis: -Infinity, since: 0 }
  return {
    opening: Metric.update(loads, 1),
    failed: Effect.fnUntraced(function* (shard: number, error: string, cause: Cause.Cause<unknown> = Cause.empty) {
      yield* Metric.update(failures, 1)
      const now = yield* nowMillis
      if (now - logged.atMillis < logEveryMillis) return void logged.since++
      const fields = { name, shard, error, failuresNotLogged: logged.since }
      logged = { atMillis: now, since: 0 }
      yield* Effect.logWarning("a copy of a shard could not load or catch up, and tries again", fields, cause)
    })
  }
})

/** Makes what sets the gauges and writes the report for the coordinator. The gauges end with the scope. */
export const makeCopiesReport = Effect.fnUntraced(function* (name: string, { copies }: CopiesState) {
  const nowMillis = yield* leaseClock
  const context = yield* Effect.context()
  const oldest = Metric.withAttributes(ageGauge, { space: name })
  const counts = (["loading", "failing", "behind", "warm"] as const).map((state) => ({
    state,
    gauge: Metric.withAttributes(copiesGauge, { space: name, state })
  }))
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      for (const gauge of [oldest, ...counts.map(({ gauge }) => gauge)]) Metric.removeUnsafe(gauge, context)
    })
  )
  return Effect.fnUntraced(function* (): Effect.fn.Return<CopiesReport> {
    const now = yield* nowMillis
    const all = [...copies.values()]
    const ages = all
      .filter(hasCaughtUp)
      .map((copy) => [copy.shard, Math.ceil(replicaAgeMillis(copy, now, clockDrift))] as const)
      .toSorted((one, other) => other[1] - one[1])
    oldest.updateUnsafe((ages[0]?.[1] ?? 0) / 1000, context)
    for (const { gauge, state } of counts)
      gauge.updateUnsafe(all.filter((copy) => stateOfCopy(copy) === state).length, context)
    return {
      ages: ages.slice(0, agesMax).flat(),
      errors: all
        .flatMap(({ lastError, shard }) => (lastError === undefined ? [] : { shard, lastError }))
        .slice(0, errorsMax)
    }
  })
})
