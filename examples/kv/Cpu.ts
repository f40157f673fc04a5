/** How busy this process is, from 0 to 1. */
import { performance } from "node:perf_hooks"

import { Context, Effect, Layer } from "effect"

const measure = Effect.gen(function* () {
  const before = performance.eventLoopUtilization()
  yield* Effect.sleep("100 millis")
  return performance.eventLoopUtilization(before).utilization
})

export class Cpu extends Context.Service<Cpu, { readonly usage: Effect.Effect<number> }>()("kv/Cpu") {
  static readonly layer = Layer.succeed(Cpu, { usage: measure })
  static readonly layerIdle = Layer.succeed(Cpu, { usage: Effect.succeed(0) })
}
