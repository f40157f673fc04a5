import { assert, it } from "@effect/vitest"

import { untilProcessStops } from "../../src/lead/untilProcessStops.ts"

it("two copies of the module share one listener, so neither leaves the exit to the other", async () => {
  const path = "../../src/lead/untilProcessStops.ts?copy"
  const copy = (await import(path)) as { untilProcessStops: typeof untilProcessStops }
  assert.notStrictEqual(copy.untilProcessStops, untilProcessStops)
  const first = untilProcessStops()
  const withOne = process.listenerCount("SIGTERM")
  const second = copy.untilProcessStops()
  const withTwo = process.listenerCount("SIGTERM")
  first.ended()
  second.ended()
  assert.strictEqual(withTwo, withOne)
})
