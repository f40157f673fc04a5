import { assert, it } from "@effect/vitest"
import { Clock, Effect, Latch } from "effect"

import { startTimer } from "../../src/platform/clockTimer.ts"

it.live("a timer that is weeks away does not fire at once", () =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const fired: Array<string> = []
    const soon = yield* Latch.make()
    const cancel = startTimer(clock, 2 ** 32, () => fired.push("far"))
    startTimer(clock, 20, () => soon.openUnsafe())
    yield* soon.await
    cancel()
    assert.deepStrictEqual(fired, [])
  })
)
