import { assert, it } from "vitest"

import { type BrokenRule, runAnyDeploy } from "../../src/election/anyDeploy.ts"
import { failureOf } from "../../src/election/report.ts"

const firstFailure = (firstSeed: number, runs: number, without?: BrokenRule) => {
  for (let seed = firstSeed; seed < firstSeed + runs; seed++) {
    const failure = failureOf(runAnyDeploy(seed, without))
    if (failure !== undefined) return `seed ${seed}: ${failure}`
  }
  return undefined
}

it("no deploy and no lost file gives two leaders or a smaller token", () => {
  assert.isUndefined(firstFailure(1, 50))
})

it.for(["refusal", "longerLease", "changedList"])("without the rule %s, some seed fails", (rule) => {
  assert.match(firstFailure(1, 2000, rule) ?? "none", /lead/)
})
