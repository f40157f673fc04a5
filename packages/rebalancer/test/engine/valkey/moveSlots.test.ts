import { assert, it } from "@effect/vitest"
import { Duration, Effect, Exit } from "effect"
import { TestClock } from "effect/testing"

import { moveSlots, type MoveWorld } from "../../../src/engine/valkey/moveSlots.ts"
import { ClusterUnreachable } from "../../../src/engine/valkey/observe.ts"

it.effect("a move gives up when its patience ends, though the time of day is set back", () =>
  Effect.gen(function* () {
    const silence = new ClusterUnreachable({ detail: "connection refused" })
    const move = { slot: 7, from: "a", to: "b" }
    const setBackOnce = yield* Effect.cached(TestClock.setTime(0))
    const world: MoveWorld = {
      observe: Effect.andThen(setBackOnce, Effect.fail(silence)),
      send: () => Effect.die("nothing is sent to a silent cluster"),
      publish: () => Effect.void,
      keysOf: () => 1,
      options: { patience: Duration.seconds(20), pauseMax: Duration.millis(100) }
    }
    yield* TestClock.setTime(3_600_000)
    const moving = yield* Effect.forkChild(moveSlots(world, [move]), { startImmediately: true })
    yield* setBackOnce
    yield* TestClock.adjust("19 seconds")
    assert.isUndefined(moving.pollUnsafe())
    yield* TestClock.adjust("2 seconds")
    assert.deepStrictEqual(moving.pollUnsafe(), Exit.succeed([{ move, reason: silence.message }]))
  })
)
