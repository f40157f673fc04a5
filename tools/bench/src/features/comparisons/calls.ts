/** Calls between two processes on loopback. Each request has rows, and its reply returns them. */
import { drawFrom } from "@coterie/tools-trials/harness/randomNumbers"
import { Effect, Schema } from "effect"

import type { Steady, Strain } from "../../calls/callProcess.ts"
import type { SystemName } from "../../calls/callSystems.ts"
import { type MethodName, methods } from "../../calls/methods.ts"
import { concurrency, startWarmPair } from "../../calls/startPair.ts"
import { cpuMicros } from "../../harness/cpuMicros.ts"
import type { Feature, Input, Sample } from "../Comparison.ts"
import { meanOf, sampleMillis } from "../timing.ts"

const start = Effect.fnUntraced(function* (system: SystemName, method: MethodName) {
  const { caller, owner } = yield* startWarmPair(system, method)
  const steady = (concurrency: number, input: Input) =>
    caller<Steady>({ _tag: "Steady", concurrency, millis: sampleMillis, ...input })
  const ownerCpuMicros = Effect.map(owner<Strain>({ _tag: "Strain" }), (strain) => strain.cpuMicros)
  return {
    busy: (input: Input) => Effect.map(steady(concurrency, input), ({ perSecond }) => 1e6 / perSecond),
    single: (input: Input) => Effect.map(steady(1, input), ({ medianMicros }) => medianMicros),
    /** The processor time of both processes for one call. */
    cpu: (concurrency: number): Sample =>
      Effect.fnUntraced(function* (input) {
        const before = yield* ownerCpuMicros
        const made = yield* steady(concurrency, input)
        return (made.cpuMicros + (yield* ownerCpuMicros) - before) / made.calls
      })
  }
})

const json = Schema.fromJsonString(Schema.toCodecJson(methods.DateTime.request))
const encode = Schema.encodeSync(json)
const decode = Schema.decodeSync(json)

const jsonRoundTrips: Sample = ({ seed, size }) => {
  const request = methods.DateTime.draw(drawFrom(seed), "account-0", size)
  return meanOf(
    Effect.sync(() => {
      const before = cpuMicros()
      decode(encode(decode(encode(request))))
      return cpuMicros() - before
    })
  )
}

export const feature: Feature = Effect.gen(function* () {
  const entities = "Coterie, `ShardKind` with entities"
  const { dateTime, functions, integer, kind, option, rpc, traced, tracedRpc } = yield* Effect.all(
    {
      functions: start("Coterie, sealed", "integer"),
      kind: start("Coterie, `ShardKind` with schemas", "integer"),
      integer: start(entities, "integer"),
      dateTime: start(entities, "DateTime"),
      option: start(entities, "Option"),
      rpc: start("`effect/rpc` with TLS", "integer"),
      traced: start("Coterie, `ShardKind` with schemas and traces", "integer"),
      tracedRpc: start("`effect/rpc` with TLS and traces", "integer")
    },
    { concurrency: 2 }
  )

  const againstRpc = (figure: "busy" | "single") => ({
    size: 1,
    ours: {
      "async: `runShards`": functions[figure],
      "Effect: `ShardKind`": kind[figure],
      "Effect: entities": integer[figure]
    },
    peer: { name: "`effect/rpc` with TLS", sample: rpc[figure] }
  })
  return {
    small: { task: `time per call of N rows, ${concurrency} at a time`, ...againstRpc("busy") },
    single: { task: "median of a single call of N rows", ...againstRpc("single") },
    traced: {
      task: `time per traced call of N rows, ${concurrency} at a time`,
      size: 1,
      ours: { "Effect: `ShardKind`": traced.busy },
      peer: { name: "`effect/rpc` with TLS and traces", sample: tracedRpc.busy }
    },
    instances: {
      task: `CPU per call of N rows, ${concurrency} at a time`,
      size: 1,
      ours: {
        "Effect: entities, a `DateTime` in each row": dateTime.cpu(concurrency),
        "Effect: entities, an `Option` in each row": option.cpu(concurrency)
      },
      peer: { name: "the same call with an integer", sample: integer.cpu(concurrency) }
    },
    rows: {
      task: "CPU per call of N rows with a `DateTime`",
      size: 1000,
      ours: { "Effect: entities": dateTime.cpu(1) },
      peer: { name: "the schema's two JSON round trips", sample: jsonRoundTrips }
    }
  }
})
