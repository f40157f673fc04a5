import { Membership } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Context, Duration, Effect, Exit, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { InTurn, Turns } from "../../../../src/features/drain/Turns.ts"
import { checkTargets } from "../../../../src/features/locality/placer/checkTargets.ts"
import { Health } from "../../../../src/Health.ts"
import { EngineHealth } from "../../../../src/runtime/engines/EngineHealth.ts"

const statuses = Effect.succeed(new Map())
const driver = Object.defineProperty({ transferLeadership: () => Effect.void }, "statuses", {
  value: statuses
})

const checked = ({ guard = (_, step) => step, state = "Serving", thorough = Effect.succeed([]) }) =>
  checkTargets(driver as never, Duration.seconds(25)).pipe(
    Effect.provideContext(
      Context.make(Turns, { guard } as never).pipe(
        Context.add(EngineHealth, { about: () => thorough, latest: Effect.succeed([]) } as never),
        Context.add(Membership, { self: "n1" } as never),
        Context.add(Health, { drainState: Effect.succeed({ _tag: state }) } as never)
      )
    )
  )

/** Transfers a group to n2, which `Turns` refuses so many times. */
const transferAfter = Effect.fnUntraced(function* (refusals: number) {
  const guard = (_, step: Effect.Effect<void>) =>
    Effect.suspend(() => (refusals-- > 0 ? Effect.fail(new InTurn({ detail: "unknown" })) : step))
  const { engine, passedOver } = yield* checked({ guard })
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

it.effect("a drain hands all its groups over in time, although the comparison of the data hangs", () =>
  Effect.gen(function* () {
    const { engine } = yield* checked({ state: "Draining", thorough: Effect.never })
    const drain = yield* Effect.forkChild(
      Effect.forEach(["g", "h", "i"], (group) => engine.transferLeadership(group, "n2"))
    )
    yield* TestClock.adjust("5 seconds")
    assert.strictEqual(drain.pollUnsafe()?._tag, "Success")
  })
)

it.effect("the handovers of a minute share one comparison of the data", () =>
  Effect.gen(function* () {
    let readings = 0
    const { engine } = yield* checked({ thorough: Effect.sync(() => (readings++, [])) })
    for (const group of ["g", "h", "i", "j"])
      yield* Effect.andThen(engine.transferLeadership(group, "n2"), TestClock.adjust("15 seconds"))
    assert.strictEqual(readings, 1)
  })
)

it.effect("a drain of many groups compares the data less often than a drain of few", () =>
  Effect.gen(function* () {
    const readingsFor = Effect.fnUntraced(function* (count: number) {
      let readings = 0
      const groups = Array.from({ length: count }, (_, index) => ({ kind: "group", name: `t${index}` }))
      const thorough = Effect.sync(() => (readings++, [{ name: "engine", reading: { groups, members: [] } }]))
      const { engine } = yield* checked({ state: "Draining", thorough })
      for (const group of ["g", "h", "i", "j"])
        yield* Effect.andThen(engine.transferLeadership(group, "n2"), TestClock.adjust("15 seconds"))
      return readings
    })
    assert.deepStrictEqual([yield* readingsFor(3), yield* readingsFor(1000)], [4, 1])
  })
)
