import { assert, describe, it } from "vitest"

import type { Figures } from "../../../src/deploy/core/figures.ts"
import { type DeployRow, missedGoals, type ScenarioName } from "../../../src/deploy/core/missedGoals.ts"

const figures = (changes: Partial<Figures> = {}): Figures => ({
  count: 1000,
  failed: 0,
  firstError: "timed out",
  longestWaitMillis: 499,
  ...changes
})
const row = (scenario: ScenarioName, changes: Partial<DeployRow> = {}): DeployRow => ({
  system: "standbys",
  scenario,
  calls: figures(),
  reads: figures(),
  loads: 0,
  movesPerShard: 0,
  seconds: 20,
  stuck: undefined,
  ...changes
})
const yardstick = row("kill", { system: "nothing-to-load", calls: figures({ longestWaitMillis: 8000 }) })

describe("missedGoals", () => {
  it("accepts a run at the edge of every goal, whatever the other systems do", () => {
    const rows = [
      row("rolling-restart", { loads: 60 }),
      row("kill", { calls: figures({ failed: 100, longestWaitMillis: 9249 }) }),
      row("rolling-restart", { system: "no-state", calls: figures({ failed: 83 }) }),
      yardstick
    ]
    assert.isEmpty(missedGoals(rows))
  })

  it.each([
    [row("rolling-restart", { calls: figures({ failed: 1 }) }), "1 of 1000 calls failed"],
    [row("rolling-restart", { calls: figures({ longestWaitMillis: 500 }) }), "a call waited 500 ms"],
    [row("rolling-restart", { calls: figures({ count: 0 }) }), "only 0 calls"],
    [row("kill", { stuck: "shards are loading" }), "did not come to rest"],
    [row("kill", { calls: figures({ longestWaitMillis: 9250 }) }), "a call waited 9250 ms"],
    [row("kill", { reads: figures({ failed: 1 }) }), "1 of 1000 bounded reads failed"],
    [row("kill", { reads: figures({ longestWaitMillis: 4000 }) }), "a bounded read waited 4000 ms"],
    [row("kill", { reads: figures({ count: 0 }) }), "only 0 bounded reads"]
  ])("finds a missed goal: %$, $1", (missed, sentence) => {
    const found = missedGoals([missed, yardstick])
    assert.lengthOf(found, 1)
    assert.include(found[0], sentence)
  })

  it("does not accept a failover that it cannot compare", () => {
    assert.lengthOf(missedGoals([row("kill")]), 1)
    assert.lengthOf(missedGoals([row("kill"), { ...yardstick, stuck: "a is not ready" }]), 1)
  })
})
