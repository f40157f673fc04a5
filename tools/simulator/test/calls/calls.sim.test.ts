import { assert, it } from "vitest"

import { callsReport, replay } from "../../src/calls/cli.ts"
import { drawScenario } from "../../src/calls/drawScenario.ts"
import { runCalls } from "../../src/calls/run.ts"
import { firstSeed, seedCount } from "../seedCount.ts"

// A run takes a few seconds, and the gate's seeds cover each kind of change.
it.each([
  { api: "kinds", skewMillis: 0, runs: Math.max(3, seedCount(15)) },
  { api: "kinds", skewMillis: 10_000, runs: seedCount(3) },
  { api: "entities", skewMillis: 0, runs: seedCount(4) },
  { api: "runShards", skewMillis: 0, runs: seedCount(3) }
])("no call of $api fails in an orderly move, with clocks $skewMillis ms apart", async (runs) => {
  const report = await callsReport({ ...runs, firstSeed })
  assert.isUndefined(replay(report))
  assert.isAbove(report.trees, 0)
})

it("async handlers with busy keys fail no call in a move", async () => {
  const scenario = drawScenario(16)
  assert.include(scenario, { hasContendedKeys: true })
  const { failures } = await runCalls(scenario, { api: "runShards", skewMillis: 0 })
  assert.deepStrictEqual(failures, [])
})
