import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Layer, References, type Scope } from "effect"
import { TestClock } from "effect/testing"

import { Health } from "../../src/Health.ts"
import { awaitBreakdown, watchLoops } from "../../src/runtime/watchLoops.ts"

/** Why the daemon has given up two minutes after this start; undefined when it goes on. */
const breakdownAfter = (start: Effect.Effect<unknown, never, Health | Scope.Scope>) =>
  Effect.gen(function* () {
    const health = yield* Health
    yield* Layer.build(watchLoops(Layer.merge(Layer.effectDiscard(start), Layer.effectDiscard(Effect.yieldNow))))
    const breakdown = yield* Effect.forkChild(awaitBreakdown(health))
    yield* TestClock.adjust("2 minutes")
    const isLive = (yield* health.liveness).every(({ ok }) => ok)
    const detail = breakdown.pollUnsafe() === undefined ? undefined : yield* Fiber.join(breakdown)
    assert.strictEqual(isLive, detail === undefined, "liveness agrees")
    return detail
  }).pipe(
    Effect.scoped,
    Effect.provide(Health.layer("0 seconds")),
    Effect.provideService(References.MinimumLogLevel, "None")
  )

describe("the daemon gives up", () => {
  it.effect("when a loop dies, during the start or later", () =>
    Effect.gen(function* () {
      const early = Effect.forkScoped(Effect.die("early"), { startImmediately: true })
      assert.strictEqual(yield* breakdownAfter(early), "a loop died: early")
      const late = Effect.forkScoped(Effect.delay(Effect.die("late"), "1 minute"))
      assert.strictEqual(yield* breakdownAfter(late), "a loop died: late")
    })
  )

  it.effect("when a loop makes no step for a minute beyond its time", () =>
    Effect.gen(function* () {
      const hung = Effect.flatMap(Health, (health) =>
        health.watchLoop({ name: "hung", interval: Duration.seconds(1), counters: ["hung_total"] })
      )
      assert.strictEqual(yield* breakdownAfter(hung), "no progress for a minute in loop.hung")
    })
  )

  it.effect("neither for a failure that a loop or the start handles, nor for work that ends", () =>
    Effect.gen(function* () {
      const step = Effect.timeout(Effect.delay(Effect.die("handled"), "1 second"), "2 seconds")
      const start = Effect.all([
        Effect.forkScoped(Effect.forever(Effect.ignoreCause(step)), { startImmediately: true }),
        Effect.ignore(Effect.timeout(Effect.fail("handled"), "1 second")),
        Effect.forkScoped(Effect.sleep("1 second"))
      ])
      assert.isUndefined(yield* breakdownAfter(start))
    })
  )
})
