import { assert, describe, it } from "vitest"

import {
  firstJobKeys,
  longestPause,
  nextJobKeys,
  slotKeysMax
} from "../../../../../src/engines/valkey/driver/core/pause.ts"

const at = (atMillis: number, isPaused = false) => ({ atMillis, isPaused })

describe("longestPause", () => {
  it("is the time without an answer, less what an answer takes anyway", () => {
    assert.strictEqual(longestPause([at(0), at(10), at(20), at(170), at(180)]), 140)
  })

  it("goes on while the server answers, but holds writes back", () => {
    assert.strictEqual(longestPause([at(0), at(10), at(20, true), at(100, true), at(110), at(120)]), 90)
  })

  it("is 0 without two answers to compare", () => {
    assert.deepStrictEqual([longestPause([]), longestPause([at(5)])], [0, 0])
  })
})

describe("nextJobKeys", () => {
  const pauseMax = 150

  it("grows while clients hardly wait, at most to twice as much", () => {
    assert.strictEqual(nextJobKeys(30_000, { keys: 30_000, pauseMillis: 10 }, pauseMax), 60_000)
  })

  it("shrinks when clients waited too long, at most to a quarter", () => {
    assert.strictEqual(nextJobKeys(30_000, { keys: 30_000, pauseMillis: 200 }, pauseMax), 13_500)
    assert.strictEqual(nextJobKeys(30_000, { keys: 30_000, pauseMillis: 9000 }, pauseMax), 7500)
  })

  it("learns nothing from a job that was too small to tell, and does not shrink without end", () => {
    assert.strictEqual(nextJobKeys(30_000, { keys: 100, pauseMillis: 400 }, pauseMax), 30_000)
    assert.strictEqual(nextJobKeys(4000, { keys: 4000, pauseMillis: 400 }, pauseMax), 3000)
  })

  it.each([0.0005, 0.002, 0.01, 0.03])("settles below the limit where a key takes %s ms", (millisPerKey) => {
    let keys = firstJobKeys(pauseMax)
    for (let job = 0; job < 20; job++) {
      keys = nextJobKeys(keys, { keys, pauseMillis: 5 + keys * millisPerKey }, pauseMax)
    }
    const pause = 5 + keys * millisPerKey
    assert.isBelow(pause, pauseMax)
    assert.isAbove(pause, pauseMax / 3)
  })
})

describe("slotKeysMax", () => {
  it("is twice a job, and no less after a bad moment", () => {
    assert.deepStrictEqual([slotKeysMax(80_000, 150), slotKeysMax(3000, 150)], [160_000, 60_000])
  })
})
