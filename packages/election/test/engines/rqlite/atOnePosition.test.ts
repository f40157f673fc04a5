import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Result } from "effect"
import { TestClock } from "effect/testing"

import { atOnePosition } from "../../../src/engines/rqlite/askData.ts"

/** Each node applies a write every 100 ms, `delay` ms after the first node. */
const position = (delay: number) => Effect.map(Clock.currentTimeMillis, (now) => Math.floor((1000 + now - delay) / 100))

const status = (delay: number) =>
  Effect.map(position(delay), (index) => ({
    status: { applied: index },
    health: { committed: index, fsmIndex: index, fsmPending: 0 }
  }))

/** A read gives the position at which it ends. */
const readUnderWrites = Effect.fn(function* (delays: ReadonlyArray<number>, readMillis: number) {
  const reading = atOnePosition(delays, status, (delay) => Effect.delay(position(delay), readMillis))
  const fiber = yield* Effect.forkChild(Effect.result(reading))
  yield* TestClock.adjust("10 seconds")
  return yield* Fiber.join(fiber)
})

it.effect("reads the same position on nodes that are never there at the same time", () =>
  Effect.gen(function* () {
    const positions = [...Result.getOrThrow(yield* readUnderWrites([0, 60, 120], 10)).values()]
    assert.lengthOf(positions, 3)
    assert.strictEqual(new Set(positions).size, 1)
  })
)

it.effect("gives no answer if a write falls into every read", () =>
  Effect.map(readUnderWrites([0, 1], 150), (result) => assert.isTrue(Result.isFailure(result)))
)
