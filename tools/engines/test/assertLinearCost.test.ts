import { assert, it } from "@effect/vitest"
import { Cause, Effect } from "effect"
import { onTestFinished, vi } from "vitest"

import { assertLinearCost } from "../src/index.ts"

/**
 * Work that costs exactly `microsOf(size)`. Real work would have to run for seconds to outweigh one garbage collection
 * of the shared worker.
 */
const costing = (microsOf) => {
  let user = 0
  const usage = vi
    .spyOn(process, "threadCpuUsage")
    .mockImplementation((before) => ({ user: user - (before?.user ?? 0), system: 0 }))
  onTestFinished(() => usage.mockRestore())
  return (size) => Effect.sync(() => (user += microsOf(size)))
}

it.effect("work whose cost grows with the square of its size is found out", () =>
  Effect.gen(function* () {
    const quadratic = costing((size) => size ** 2)
    const cause = yield* Effect.flip(Effect.sandbox(assertLinearCost(150, quadratic)))
    assert.include(Cause.pretty(cause), "grows with their number: 150 µs at 150, and 2400 µs at 2400")
  })
)
