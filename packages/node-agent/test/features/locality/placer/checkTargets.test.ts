import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { InTurn, Turns } from "../../../../src/features/drain/Turns.ts"
import { checkTargets } from "../../../../src/features/locality/placer/checkTargets.ts"
import { EngineHealth } from "../../../../src/runtime/engines/EngineHealth.ts"

/** Transfers a group to n2, which `Turns` refuses so many times. */
const transferAfter = Effect.fnUntraced(function* (refusals: number) {
  const guard = (_, step: Effect.Effect<void>) =>
    Effect.suspend(() => (refusals-- > 0 ? Effect.fail(new InTurn({ detail: "unknown" })) : step))
  const statuses = Effect.succeed(new Map())
  const driver = Object.defineProperty({ transferLeadership: () => Effect.void }, "statuses", {
    value: statuses
  })
  const services = Context.make(Turns, { guard } as never).pipe(
    Context.add(EngineHealth, { thorough: Effect.succeed([]) } as never)
  )
  const { engine, passedOver } = yield* Effect.provideContext(checkTargets(driver as never), services)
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
