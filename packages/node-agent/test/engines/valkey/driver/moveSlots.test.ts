import { assert, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { TestClock } from "effect/testing"

import { makeJobHistory } from "../../../../src/engines/valkey/driver/jobHistory.ts"
import { Obstructed } from "../../../../src/engines/valkey/driver/makeInspector.ts"
import { moveSlots, type MoveWorld } from "../../../../src/engines/valkey/driver/moveSlots.ts"

const rules = { pauseMaxMillis: 100, memoryReserve: 0.1, acceptEvictions: false, backpressureCpu: 0.8 }

it.effect("a move gives up at its timeout, though the time of day is set back", () =>
  Effect.gen(function* () {
    const failure = new Obstructed({ message: "connection refused", isLasting: false })
    const move = { slot: 7, from: "a", to: "b" }
    const setBackOnce = yield* Effect.cached(TestClock.setTime(0))
    const world: MoveWorld = {
      observe: Effect.die("no job runs in an unreachable cluster"),
      inspect: Effect.andThen(setBackOnce, Effect.fail(failure)),
      send: () => Effect.die("nothing is sent to an unreachable cluster"),
      publish: () => Effect.void,
      noteLargeKeys: () => undefined,
      correctMemory: () => undefined,
      stillWanted: Effect.succeed(() => true),
      history: makeJobHistory(rules),
      retryTimeoutMillis: 20_000,
      rules
    }
    yield* TestClock.setTime(3_600_000)
    const moving = yield* Effect.forkChild(moveSlots(world, [move]), { startImmediately: true })
    yield* setBackOnce
    yield* TestClock.adjust("19 seconds")
    assert.isUndefined(moving.pollUnsafe())
    yield* TestClock.adjust("2 seconds")
    assert.deepStrictEqual(moving.pollUnsafe(), Exit.succeed([{ move, reason: failure.message, kind: "stuck" }]))
  })
)
