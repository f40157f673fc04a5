import { assert, describe, it } from "vitest"

import { readsReport, replay, ruleNames } from "../../src/reads/cli.ts"
import { runReads } from "../../src/reads/run.ts"
import { findFrom, firstSeed, seedCount } from "../seedCount.ts"

/** Where to begin, for rules that few seeds need. */
const knownSeeds = { identity: 77, drift: 211 }

describe("bounded reads under faults", () => {
  it("are never too old, and the replica serves again afterwards", () => {
    const report = readsReport({ firstSeed, runs: seedCount(2000) })
    assert.isUndefined(replay(report))
    assert.isAbove(report.served, report.asked / 4)
    assert.isAbove(report.cached, report.asked / 4)
  })

  it.each(ruleNames)("are too old without the rule %s", (rule) => {
    assert.isDefined(
      findFrom(knownSeeds[rule] ?? 1, (seed) => (runReads(seed, rule).tooOld > 0 ? "too old" : undefined), 500)
    )
  })
})
