import { assert, it } from "vitest"

import { brokenRules, runAnyDeploy } from "../../src/election/anyDeploy.ts"
import { failureOf } from "../../src/election/report.ts"
import { findFrom, searchSeeds } from "../seedCount.ts"

it("no deploy and no lost file gives two leaders or a smaller token", () => {
  for (const seed of searchSeeds(400)) assert.isUndefined(failureOf(runAnyDeploy(seed)), `seed ${seed}`)
})

/** Few seeds need these rules. */
const knownSeeds = { refusal: 116, longerLease: 1260, changedList: 224 }

it.for(brokenRules)("a run fails without the rule %s", (rule) => {
  assert.match(
    findFrom(knownSeeds[rule], (seed) => failureOf(runAnyDeploy(seed, rule)), 2000),
    /lead/
  )
})
