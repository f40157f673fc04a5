import { assert, describe, it } from "@effect/vitest"

import { etaMillis, notePace, type Pace } from "../../src/core/pace.ts"

/** Each sample is [time in s, what is left]. */
const after = (...samples: ReadonlyArray<readonly [number, number]>): number | undefined => {
  let pace: Pace | undefined
  let now = 0
  for (const [seconds, count] of samples) {
    now = 1000 * seconds
    pace = notePace(pace, count, now)
  }
  return pace && etaMillis(pace, now)
}

describe("how long the rest takes", () => {
  it("is not known before something has left, and leaves the wait out", () => {
    assert.isUndefined(after([0, 100], [600, 100]))
    assert.strictEqual(after([0, 100], [600, 100], [602, 80]), 8000)
  })

  it("goes by the whole pace so far", () => {
    assert.strictEqual(after([0, 100], [1, 50], [4, 50]), 4000)
    assert.strictEqual(after([0, 100], [1, 50], [4, 0]), 0)
  })

  it("is not known again once more has come, or nothing has left for two minutes", () => {
    assert.isUndefined(after([0, 100], [1, 50], [2, 60]))
    assert.isUndefined(after([0, 100], [1, 50], [122, 50]))
    assert.strictEqual(after([0, 100], [1, 50], [122, 50], [123, 40]), 4000)
  })
})
