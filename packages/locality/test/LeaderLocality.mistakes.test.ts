import { InMemoryGroups } from "@coterie/election"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Metric } from "effect"
import { TestClock } from "effect/testing"

import { EngineProbe, LeaderLocality } from "../src/index.ts"

/** Returns the lines that it logs. */
const start = (options, inputs = {}) => {
  const lines = []
  return LeaderLocality.layer(options, inputs).pipe(
    Layer.provide(EngineProbe.layer),
    Layer.provide(InMemoryGroups.layerNode("a")),
    Layer.provide(InMemoryGroups.layer({ groups: { orders: { leader: "a", voters: ["a", "b", "c"] } } })),
    Layer.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])),
    Layer.build,
    Effect.as(lines)
  )
}

it.effect("warns of an option that the policy ignores, unless it has its default", () =>
  Effect.gen(function* () {
    assert.include((yield* start({ preference: ["b"] })).join(), "quorumLatency ignores preference")
    assert.isEmpty(yield* start({ preference: [], settle: "1m" }))
  })
)

it.effect("logs and counts a throw in the user's code, and makes the next pass", () =>
  Effect.gen(function* () {
    let reads = 0
    const draining = Effect.suspend(() => (++reads === 2 ? Effect.die("no list") : Effect.succeed(new Set())))
    const lines = yield* start({ interval: "1s" }, { draining })
    yield* Effect.repeat(TestClock.adjust("1 second"), { times: 10 })
    assert.isAbove(reads, 4)
    assert.include(lines.join(), "the loop continues")
    assert.strictEqual((yield* Metric.snapshot).find(({ id }) => id === "background_defects_total").state.count, 1)
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
)
