import { assert, describe, it } from "vitest"

import { forgetfulRules, runForgetful } from "../../src/election/forgetfulStore.ts"
import { failureOf } from "../../src/election/report.ts"
import { seedCount } from "../seedCount.ts"

const seeds = (count: number) => Array.from({ length: count }, (_, index) => index + 1)

describe("a lease in a store that forgets as Redis does", () => {
  it("never has two leaders, its tokens never fall, and mostly it has a leader", () => {
    for (const seed of seeds(seedCount(200))) {
      const measure = runForgetful({ seed })
      assert.isUndefined(failureOf(measure), `seed ${seed}`)
      assert.isBelow(measure.noMasterMillis / measure.durationMillis, 0.25, `seed ${seed}`)
    }
  })

  it("also when a renewal at the new primary repeats the seq of one that was lost", () => {
    assert.isUndefined(failureOf(runForgetful({ seed: 87 })))
  })

  it.each(forgetfulRules)("fails without the rule %s", (without) => {
    assert.isTrue(seeds(40).some((seed) => failureOf(runForgetful({ seed, without })) !== undefined))
  })
})
