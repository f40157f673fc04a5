import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"

import { driveCore } from "../../src/leadership/driveCore.ts"

it.effect("a core that is due at once gets no tick until its owner has applied an event", () =>
  Effect.gen(function* () {
    const events = []
    const driver = yield* driveCore({
      nowMillis: Effect.succeed(0),
      step: (event) => (events.push(event), []),
      deadlineMillis: () => (events.includes("tick") ? Infinity : 0),
      tick: "tick",
      perform: () => Effect.void
    })
    yield* TestClock.adjust("1 second")
    yield* driver.apply("start")
    yield* driver.until(() => events.includes("tick"))
    assert.deepStrictEqual(events, ["start", "tick"])
  })
)
