import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { awaitEmpty } from "../../../../src/features/drain/cli/awaitEmpty.ts"

/** Whether the wait has ended after so many seconds; `slotsAt` gives the holding of each poll. */
const hasEndedAfter = Effect.fn(function* (seconds: number, slotsAt: (poll: number) => object) {
  let polls = 0
  const poll = Effect.sync(() => ({
    member: "n1",
    draining: true,
    holds: [{ kind: "slots", name: "9", ...slotsAt(polls++) }]
  }))
  const waiting = yield* Effect.forkChild(awaitEmpty(poll))
  yield* TestClock.adjust(seconds * 1000)
  const hasEnded = waiting.pollUnsafe() !== undefined
  yield* Fiber.interrupt(waiting)
  return hasEnded
})

describe("waiting for a drain", () => {
  it.effect("outlasts a failover, and gives up on an obstacle that stays", () =>
    Effect.gen(function* () {
      assert.isFalse(yield* hasEndedAfter(15, () => ({ waitsFor: "a primary is down" })))
      assert.isTrue(yield* hasEndedAfter(21, () => ({ waitsFor: "a primary is down" })))
    })
  )

  it.effect("goes on while slots leave, and during a long job", () =>
    Effect.gen(function* () {
      assert.isFalse(yield* hasEndedAfter(60, (poll) => ({ count: 999 - poll, waitsFor: "a busy target" })))
      assert.isFalse(yield* hasEndedAfter(60, () => ({})))
    })
  )
})
