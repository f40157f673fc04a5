import { assert, describe, it } from "vitest"

import { readsReport, replay, ruleNames } from "../../src/reads/cli.ts"
import { runReads } from "../../src/reads/run.ts"
import { seedCount } from "../seedCount.ts"

describe("bounded reads under faults", () => {
  it("are never too old, and the replica serves again afterwards", () => {
    const report = readsReport({ firstSeed: 1, runs: seedCount(2000) })
    assert.isUndefined(replay(report))
    assert.isAbove(report.served, report.asked / 4)
    assert.isAbove(report.cached, report.asked / 4)
  })

  it.each(ruleNames)("are too old without the rule %s", (rule) => {
    const seeds = Array.from({ length: 2000 }, (_, index) => index + 1)
    assert.isTrue(seeds.some((seed) => runReads(seed, rule).tooOld > 0))
  })
})
