/**
 * A node's death causes a kick and elections at the same moment. A kick whose sweep came too early for that reason is
 * repeated.
 */
import { Duration, Effect, FiberHandle, type Latch } from "effect"

import type { SweepTrigger } from "./SweepDecision.ts"

/** The waits are 1, 2, 4, 8 and 16 s. After that, the interval applies. */
const repeatsMax = 5

/** Returns a function to call after each sweep. */
export const makeRepeatKick = Effect.fnUntraced(function* (kicked: Latch.Latch) {
  const waiting = yield* FiberHandle.make()
  let repeats = 0
  return Effect.fnUntraced(function* (trigger: SweepTrigger, isPremature: boolean) {
    if (!isPremature) repeats = 0
    else if (trigger === "kick" && repeats < repeatsMax)
      yield* FiberHandle.run(waiting, Effect.delay(kicked.open, Duration.seconds(2 ** repeats++)))
  })
})
