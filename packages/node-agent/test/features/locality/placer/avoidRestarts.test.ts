import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { InTurn, Turns } from "../../../../src/features/drain/Turns.ts"
import { avoidRestarts } from "../../../../src/features/locality/placer/avoidRestarts.ts"

const statuses = Effect.succeed(new Map())
const driver = Object.defineProperty({ transferLeadership: () => Effect.void }, "statuses", {
  value: statuses
})

/** Transfers a group to n2, which `Turns` refuses so many times. */
const transferAfter = Effect.fnUntraced(function* (refusals: number) {
  const guard = (_, step: Effect.Effect<void>) =>
    Effect.suspend(() => (refusals-- > 0 ? Effect.fail(new InTurn({ detail: "unknown" })) : step))
  const { engine, passedOver } = yield* Effect.provideService(avoidRestarts(driver as never), Turns, {
    guard
  } as never)
  assert.strictEqual(engine.statuses, statuses)
  const transfer = yield* Effect.forkChild(engine.transferLeadership("g", "n2"))
  yield* TestClock.adjust("10 seconds")
  return { hasMoved: Exit.isSuccess(yield* Fiber.await(transfer)), passedOver: yield* passedOver }
})

it.effect("a target is passed over if its refusal lasts, but not while the agents change their leader", () =>
  Effect.gen(function* () {
    assert.deepStrictEqual(yield* transferAfter(3), { hasMoved: true, passedOver: [] })
    assert.deepStrictEqual(yield* transferAfter(Infinity), { hasMoved: false, passedOver: ["n2"] })
  })
)
