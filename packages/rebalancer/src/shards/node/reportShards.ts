/**
 * Reports how this process's shards are doing, once per interval: their load and their failures, to the coordinator and
 * as metrics.
 */
import { performance } from "node:perf_hooks"

import { monotonicMillis } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Effect, Metric, Option, Result, Schema } from "effect"

import { Planner } from "../../Planner.ts"
import type { HostUsage } from "../core/messages.ts"
import { type CallSample, recentCalls } from "../host/core/recentCalls.ts"
import {
  countCall,
  emptyMeter,
  levelAt,
  type Measured,
  readMeter,
  summarize,
  withChannels
} from "../host/core/usageMeter.ts"
import type { ShardHost } from "../host/hostShards.ts"
import type { ShardWork } from "../host/shardWork.ts"
import type { MeasureLoad, ShardsOptions } from "../model/ShardsOptions.ts"
import type { HostedWork } from "../standbys/hostWork.ts"
import { makeCopiesReport } from "../standbys/reportCopies.ts"

const ownedGauge = Metric.gauge("shards_owned", { description: "Shards that this process owns" })
const failingGauge = Metric.gauge("shards_failing", {
  description: "Shards of this process whose work keeps failing, or is stuck before it takes calls"
})
const failedCallsGauge = Metric.gauge("shards_failed_calls_ratio", {
  description: "The share of the last minute's calls in which a handler of this process failed"
})

const streamsGauge = Metric.gauge("shards_streams", { description: "Streams that this process serves" })
const connectionsGauge = Metric.gauge("shards_connections", {
  description: "Forwarded connections that this process serves"
})

/** A report names so many failing shards: it must fit into a renewal. */
const failingMax = 20

/** Reports until the scope closes. */
export const reportShards = Effect.fnUntraced(function* (
  options: ShardsOptions,
  host: ShardHost,
  { copies, work }: Pick<HostedWork, "copies" | "work">
) {
  const context = yield* Effect.context()
  const owned = Metric.withAttributes(ownedGauge, { space: options.name })
  const failingNow = Metric.withAttributes(failingGauge, { space: options.name })
  const failedCalls = Metric.withAttributes(failedCallsGauge, { space: options.name })
  const streams = Metric.withAttributes(streamsGauge, { space: options.name })
  const connections = Metric.withAttributes(connectionsGauge, { space: options.name })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      for (const gauge of [owned, failingNow, failedCalls, streams, connections]) Metric.removeUnsafe(gauge, context)
    })
  )
  const measure = yield* chooseMeasure(options, host, work)
  const reportCopies = copies && (yield* makeCopiesReport(options.name, copies.state))
  const samples: Array<CallSample> = [{ handled: 0, failed: 0, atMillis: yield* monotonicMillis }]
  const report = Effect.gen(function* () {
    const shards = host.owned()
    const failing = work.failing()
    yield* Metric.update(owned, shards.length)
    yield* Metric.update(failingNow, failing.length)
    const calls = recentCalls(samples, { ...work.calls, atMillis: yield* monotonicMillis })
    yield* Metric.update(failedCalls, calls.failed / Math.max(1, calls.handled))
    const channels = work.channels()
    yield* Metric.update(
      streams,
      channels.reduce((sum, open) => sum + open.streams, 0)
    )
    yield* Metric.update(
      connections,
      channels.reduce((sum, open) => sum + open.connections, 0)
    )
    const usage = yield* measure(shards)
    yield* host.apply({
      _tag: "Reported",
      report: {
        ...(usage && { usage }),
        ...(calls.handled > 0 && { recentCalls: calls }),
        failingCount: failing.length,
        failing: failing.slice(0, failingMax),
        ...(reportCopies && { copies: yield* reportCopies() })
      }
    })
  })
  yield* report.pipe(Effect.delay(options.interval), Effect.forever, keepRunning("shards"), Effect.forkScoped)
})

type Measure = (shards: ReadonlyArray<number>) => Effect.Effect<HostUsage | undefined>

const chooseMeasure = Effect.fnUntraced(function* (
  options: ShardsOptions,
  host: ShardHost,
  work: ShardWork
): Effect.fn.Return<Measure> {
  const { load } = options
  // A planner of the user's chooses the owners alone, so it gets the loads instead.
  const hasOwnPlanner = Option.isSome(yield* Effect.serviceOption(Planner))
  if (load === "count" || host.state.options.capacity === 0) return () => Effect.undefined
  if (!hasOwnPlanner) return yield* measureUsage(options, host, work)
  if (load === "calls") return () => Effect.undefined
  const measureLoads = makeMeasureLoads(load)
  return Effect.fnUntraced(function* (owned) {
    const { dimensions, shards } = yield* measureLoads(owned)
    const flat = shards.flatMap(({ amounts, shard }) => [shard].concat(amounts))
    return yield* Effect.as(host.apply({ _tag: "Measured", loads: { dimensions, amounts: flat } }), undefined)
  })
})

const measureUsage = Effect.fnUntraced(function* (
  { backpressureCpu, load }: ShardsOptions,
  host: ShardHost,
  work: ShardWork
): Effect.fn.Return<Measure> {
  const meter = emptyMeter()
  const measureLoads = typeof load === "function" ? makeMeasureLoads(load) : undefined
  if (measureLoads === undefined) work.measure((shard, key, millis) => countCall(meter, shard, key, millis))
  let before = { millis: yield* monotonicMillis, loop: performance.eventLoopUtilization() }

  return Effect.fnUntraced(function* (shards) {
    const now = { millis: yield* monotonicMillis, loop: performance.eventLoopUtilization() }
    const { utilization } = performance.eventLoopUtilization(now.loop, before.loop)
    const calls = readMeter(meter, {
      cpu: Number.isFinite(utilization) ? utilization : 0,
      elapsedMillis: Math.max(1, now.millis - before.millis),
      owns: (shard) => host.state.shards.has(shard)
    })
    before = now
    return {
      ...summarize(measureLoads === undefined ? withChannels(calls, work.channels()) : yield* measureLoads(shards)),
      // A load of the user's, such as memory, need not show in the processor.
      level: measureLoads === undefined ? levelAt(meter.cpu, backpressureCpu) : "busy",
      hasRoom: meter.cpu <= backpressureCpu
    }
  })
})

/** The sum of a million amounts stays finite. */
const Amount = Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 1e18 }))
const isAmount = Schema.is(Amount)
const isAmounts = Schema.is(Schema.Record(Schema.String, Amount))

/** Limits that keep a report within a renewal. */
const dimensionsMax = 8
const nameLengthMax = 32

const isLoad = (load: unknown): load is Readonly<Record<string, number>> => {
  if (load instanceof Promise || !isAmounts(load)) return false
  const names = Object.keys(load)
  return names.length <= dimensionsMax && names.every(({ length }) => length <= nameLengthMax)
}

const expected = `load must return at once a number from 0 to 1e18, or an object of up to ${dimensionsMax} such numbers with names of up to ${nameLengthMax} characters`

/**
 * Calls the user's `load` function for each shard. A shard for which it throws or returns an invalid result counts as
 * idle. The first of a series of failures is logged.
 */
const makeMeasureLoads = (measure: MeasureLoad) => {
  let wasFailing = false
  const measureShard = (shard: number) =>
    Result.try(() => {
      const given: unknown = measure(shard)
      const load = isAmount(given) ? { load: given } : given
      if (given instanceof Promise) given.catch(() => {})
      if (!isLoad(load)) throw new TypeError(expected)
      return load
    })

  return Effect.fnUntraced(function* (shards: ReadonlyArray<number>): Effect.fn.Return<Measured> {
    const results = shards.map(measureShard)
    const failed = results.find(Result.isFailure)
    if (failed !== undefined && !wasFailing)
      yield* Effect.logWarning("the load function failed, so the shard counts as idle", {
        shard: shards[results.indexOf(failed)],
        reason: String(failed.failure)
      })
    wasFailing = failed !== undefined
    const loads = results.map((result) => new Map(Result.isSuccess(result) ? Object.entries(result.success) : []))
    const dimensions = [...new Set(loads.flatMap((load) => [...load.keys()]))].toSorted().slice(0, dimensionsMax)
    return {
      dimensions,
      shards: shards.map((shard, index) => ({
        shard,
        amounts: dimensions.map((dimension) => loads[index]?.get(dimension) ?? 0)
      }))
    }
  })
}
