import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { TestClock } from "effect/testing"

import { Overrides } from "../../../src/features/drain/Overrides.ts"
import { watchDrains } from "../../../src/features/drain/watchDrains.ts"
import { Workloads } from "../../../src/features/drain/Workloads.ts"
import { AgentElection } from "../../../src/runtime/election/AgentElection.ts"

it.effect.each([
  [0, 31],
  [1000, 7],
  [10_000, 2]
])("a drain whose report takes %i ms is reported %i times in a minute", ([tookMillis, expected]) =>
  Effect.gen(function* () {
    let reports = 0
    const decisions = { version: 1, drained: ["a"] }
    const on = () => Effect.suspend(() => (reports++, Effect.delay(Effect.succeed(["a leader"]), tookMillis)))
    yield* watchDrains.pipe(
      Effect.provideService(Overrides, {
        current: Effect.succeed(decisions),
        changes: Stream.concat(Stream.make(decisions), Stream.never)
      }),
      Effect.provideService(Workloads, { on, count: () => undefined }),
      Effect.provideService(AgentElection, { election: { isLeader: Effect.succeed(true) } })
    )
    yield* Effect.repeat(Effect.yieldNow, { until: () => reports > 0 })
    yield* TestClock.adjust("1 minute")
    assert.strictEqual(reports, expected)
  })
)
