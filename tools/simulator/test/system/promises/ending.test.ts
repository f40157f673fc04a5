import { assert, it } from "vitest"

import { checkStopping } from "../../../src/system/promises/ending.ts"

const brokenAfter = (awakeMillis, hasSettled, stalledUntilMillis = 0) => {
  const broken = []
  const world = { violate: (rule) => broken.push(rule) }
  const process = {
    awakeMillis,
    hasSettled,
    world,
    handles: [],
    host: { clockRate: 1, disk: { stalledUntilMillis } },
    terminated: { atMillis: 0, awakeMillis: 0 }
  }
  checkStopping(process, { stopMillis: 1000, leaseMillis: 1000 })
  return broken
}

it("a stop must resolve in time", () => {
  assert.deepStrictEqual([brokenAfter(900, false), brokenAfter(1100, false)], [[], ["slowStop"]])
})

it("a process that has stopped may still wait for a close that hangs, for a caller that is cut off, and for its store", () => {
  assert.deepStrictEqual([brokenAfter(4900, true), brokenAfter(5100, true)], [[], ["leftBehind"]])
})

it("a hung disk excuses a late exit for as long as it hangs, but not a slow stop", () => {
  assert.deepStrictEqual(
    [brokenAfter(7900, true, 3000), brokenAfter(8100, true, 3000), brokenAfter(1100, false, 3000)],
    [[], ["leftBehind"], ["slowStop"]]
  )
})
