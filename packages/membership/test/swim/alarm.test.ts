/** Alarms on the system clock, which has timers of its own. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Latch } from "effect"

import { makeAlarm } from "../../src/swim/alarm.ts"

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

it.live("an alarm rings once at its latest time, and not when cleared or weeks away", () =>
  Effect.gen(function* () {
    const { after, named } = yield* start
    const [far, moved, cleared] = yield* Effect.all([named("far"), named("moved"), named("cleared")])
    far.setIn(2 ** 32)
    moved.setIn(60_000)
    moved.setIn(2)
    cleared.setIn(1)
    cleared.clear()
    assert.deepStrictEqual(yield* after(20), ["moved"])
  })
)

it.live("an alarm that throws stops neither the process nor the other alarms", () =>
  Effect.gen(function* () {
    const { after, clock, named } = yield* start
    makeAlarm(clock, () => assert.fail("thrown on purpose")).setIn(2)
    const other = yield* named("other")
    other.setIn(2)
    assert.deepStrictEqual(yield* after(20), ["other"])
  })
)
