import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { makeSteadyCache } from "../../src/platform/monotonicCache.ts"

const counting = (runs = 0) => Effect.sync(() => ++runs)

it.effect("a result is kept for its time, though the time of day is set back", () =>
  Effect.gen(function* () {
    yield* TestClock.setTime(3_600_000)
    const { forget, get } = yield* makeSteadyCache(counting(), "1 second")
    assert.strictEqual(yield* get, 1)
    yield* TestClock.setTime(0)
    yield* TestClock.adjust(999)
    assert.strictEqual(yield* get, 1)
    yield* TestClock.adjust(1)
    assert.strictEqual(yield* get, 2)
    yield* forget
    assert.strictEqual(yield* get, 3)
  })
)

it.effect("callers that come during a slow run share it", () =>
  Effect.gen(function* () {
    const { get } = yield* makeSteadyCache(Effect.delay(counting(), "5 seconds"), "1 second")
    for (const run of [1, 2]) {
      const both = yield* Effect.forkChild(Effect.all([get, Effect.delay(get, "3 seconds")], { concurrency: 2 }))
      yield* TestClock.adjust("10 seconds")
      assert.deepStrictEqual(yield* Fiber.join(both), [run, run])
    }
  })
)

it.effect("a caller can accept an older result, or demand a newer one", () =>
  Effect.gen(function* () {
    const { get, noOlderThan } = yield* makeSteadyCache(counting(), "1 second")
    assert.strictEqual(yield* get, 1)
    yield* TestClock.adjust(5000)
    assert.strictEqual(yield* noOlderThan(5001), 1)
    assert.strictEqual(yield* noOlderThan(5000), 2)
    assert.strictEqual(yield* noOlderThan(0), 3)
    assert.strictEqual(yield* get, 3)
  })
)
