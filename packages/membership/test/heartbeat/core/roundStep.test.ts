import { assert, describe, it } from "@effect/vitest"

import { restInStep } from "../../../src/heartbeat/core/roundStep.ts"

describe("the rounds of a voter", () => {
  it("come into step from any phase within 25 rounds, each within 4 % of the interval", () => {
    for (let phase = 0; phase < 1000; phase++) {
      let nowMillis = phase
      for (let round = 0; round < 25; round++) {
        const rest = restInStep(1000, nowMillis % 1000)
        assert(rest >= 960 && rest <= 1005, `a rest of ${rest} ms`)
        nowMillis += rest
      }
      assert.strictEqual(nowMillis % 1000, 0, `from phase ${phase}`)
    }
  })

  it("keep their own time while the first voter is silent", () => {
    assert.strictEqual(restInStep(1000, 2300), 1000)
    assert.strictEqual(restInStep(1000, Infinity), 1000)
  })
})
