/** Alarms on the system clock, which has timers of its own. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Latch, Logger } from "effect"

import { makeAlarm } from "../../src/platform/alarm.ts"

const start = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const rung: Array<string> = []
  const done = yield* Latch.make()
  const named = (name: string) =>
    Effect.acquireRelease(
      Effect.sync(() => makeAlarm(clock, () => rung.push(name))),
      (alarm) => Effect.sync(alarm.clear)
    )
  const after = (millis: number) => {
    makeAlarm(clock, () => done.openUnsafe()).setIn(millis)
    return Effect.as(done.await, rung)
  }
  return { after, clock, named }
})

it.live("an alarm rings once at its latest time, and not when cleared", () =>
  Effect.gen(function* () {
    const { after, named } = yield* start
    const [moved, cleared] = yield* Effect.all([named("moved"), named("cleared")])
    moved.setIn(60_000)
    moved.setIn(2)
    cleared.setIn(1)
    cleared.clear()
    assert.deepStrictEqual(yield* after(20), ["moved"])
  })
)

it.live("an alarm that throws is logged, and the others still ring", () =>
  Effect.gen(function* () {
    const { after, clock, named } = yield* start
    const logged: Array<unknown> = []
    yield* Effect.provide(
      Effect.sync(() => makeAlarm(clock, () => assert.fail("thrown on purpose")).setIn(2)),
      Logger.layer([Logger.make(({ message }) => void logged.push(message))])
    )
    const other = yield* named("other")
    other.setIn(2)
    assert.deepStrictEqual(yield* after(20), ["other"])
    assert.include(logged.flat(), "an alarm died")
  })
)
