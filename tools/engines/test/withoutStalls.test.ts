import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Option } from "effect"

import { withoutStalls } from "../src/withoutStalls.ts"

/** Work that needs another turn of the event loop after a stall of 300 ms. */
const stalled = Effect.promise(async () => {
  await Promise.resolve()
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300)
  await new Promise((resolve) => setTimeout(resolve, 1))
})

describe("withoutStalls", () => {
  it.live("counts a stall neither towards a deadline nor in a measured time", () =>
    Effect.gen(function* () {
      const [took] = yield* Effect.timed(Effect.timeout(stalled, "250 millis"))
      assert.isBelow(Duration.toMillis(took), 250)
    }).pipe(withoutStalls)
  )

  it.live("still gives up on what never answers, and not early", () =>
    Effect.gen(function* () {
      const began = performance.now()
      assert.isTrue(Option.isNone(yield* Effect.timeoutOption(Effect.never, "50 millis")))
      assert.isAtLeast(performance.now() - began, 50)
    }).pipe(withoutStalls)
  )
})
