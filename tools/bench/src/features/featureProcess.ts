/** Runs the comparisons of one feature, so that the memory and the compiled code of the others play no part. */
import { Duration, Effect, Logger } from "effect"

import { compare, failureOf, type Rounds } from "./compare.ts"
import { type FeatureName, features } from "./features.ts"
import type { Measured } from "./gaps.ts"

/** The reply is the feature's rows, or why it has none. */
export interface FeatureOrder extends Rounds {
  readonly name: FeatureName
  /** The comparisons to run; undefined for all. */
  readonly only: ReadonlyArray<string> | undefined
}

const run = Effect.fnUntraced(function* (order: FeatureOrder) {
  const comparisons = yield* (yield* Effect.promise(features[order.name])).feature
  const names = Object.keys(comparisons)
  const rows: Array<Measured> = []
  for (const name of order.only ?? names) {
    const comparison = comparisons[name]
    if (comparison === undefined) return `no comparison "${name}"; there are ${names.join(", ")}`
    const scenario = `${order.name}/${name}`
    const [took, measured] = yield* Effect.timed(compare(scenario, comparison, order))
    console.error(`${scenario}: ${Duration.toSeconds(took).toFixed(0)} s`)
    rows.push(...measured)
  }
  return rows
}, Effect.scoped)

const abandoned = new AbortController()

const obey = (order: FeatureOrder) =>
  run(order).pipe(
    Effect.catchCause((cause) => Effect.succeed(failureOf(cause))),
    Effect.map((reply) => process.send?.(reply)),
    Effect.provide(Logger.layer([]))
  )

process.once("message", (order: FeatureOrder) => void Effect.runFork(obey(order), { signal: abandoned.signal }))
process.once("disconnect", () => abandoned.abort())
process.send?.("ready")
