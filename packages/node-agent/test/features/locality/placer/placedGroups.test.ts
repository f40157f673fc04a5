import { Membership } from "@coterie/membership"
import { nothingDecided } from "@coterie/rebalancer/internal/core/decided"
import { assert, it } from "@effect/vitest"
import { Context, Duration, Effect, Exit, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { EngineHealth } from "../../../../src/engines/EngineHealth.ts"
import { Overrides } from "../../../../src/features/drain/Overrides.ts"
import { InTurn, Turns } from "../../../../src/features/drain/Turns.ts"
import { Groups } from "../../../../src/features/groups/Groups.ts"
import { placedGroups } from "../../../../src/features/locality/placer/placedGroups.ts"
import { Health } from "../../../../src/Health.ts"

const moved = () => Effect.succeed({ _tag: "Moved", leader: "n2" })

/** Moves a group, while `Turns` refuses so many times. */
const moveAfter = Effect.fnUntraced(function* (
  refusals: number,
  move: (groups: object) => Effect.Effect<unknown, Error>,
  state = "Serving"
) {
  const guard = (_, step: Effect.Effect<void>) =>
    Effect.suspend(() => (refusals-- > 0 ? Effect.fail(new InTurn({ detail: "unknown" })) : step))
  const { groups, passedOver } = yield* Effect.provideContext(
    placedGroups({ transferLeadership: moved, stepDown: moved }, Duration.seconds(25)),
    Context.make(Turns, { guard } as never).pipe(
      Context.add(Groups, { handovers: { note: () => Effect.succeed(() => Effect.void) } }),
      Context.add(Overrides, { current: Effect.succeed(nothingDecided) }),
      Context.add(Health, { drainState: Effect.succeed({ _tag: state }) }),
      Context.add(EngineHealth, { inspect: () => Effect.succeed([]) }),
      Context.add(Membership, { self: "n1" })
    )
  )
  const transfer = yield* Effect.forkChild(move(groups))
  yield* TestClock.adjust("10 seconds")
  return { hasMoved: Exit.isSuccess(yield* Fiber.await(transfer)), passedOver: yield* passedOver }
})

const toN2 = (groups) => groups.transferLeadership("g", "n2")
const toAny = (groups) => groups.stepDown("g")

it.effect("a target is passed over if its refusal lasts, but not while the agents change their leader", () =>
  Effect.gen(function* () {
    assert.deepStrictEqual(yield* moveAfter(3, toN2), { hasMoved: true, passedOver: [] })
    assert.deepStrictEqual(yield* moveAfter(Infinity, toN2), { hasMoved: false, passedOver: ["n2"] })
  })
)

it.effect("during a turn, the engine may choose a successor only for a drain", () =>
  Effect.gen(function* () {
    assert.isFalse((yield* moveAfter(Infinity, toAny)).hasMoved)
    assert.isTrue((yield* moveAfter(Infinity, toAny, "Draining")).hasMoved)
  })
)
