/** Calls the user's `load` function for each shard, and tolerates errors and invalid results. */
import { Effect, Result, Schema } from "effect"

import type { Measured } from "../host/core/usageMeter.ts"
import type { MeasureLoad } from "../model/ShardsOptions.ts"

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

/** A shard for which `measure` fails counts as idle. The first of a series of failures is logged. */
export const makeMeasureLoads = (measure: MeasureLoad) => {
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
