import { assert, it } from "vitest"

import { callsReport, replay } from "../../src/calls/cli.ts"
import { seedCount } from "../seedCount.ts"

// A run takes a few seconds, and the first seeds cover each kind of change.
it.each([
  { api: "kinds", skewMillis: 0, runs: Math.max(3, seedCount(60)) },
  { api: "kinds", skewMillis: 10_000, runs: seedCount(10) },
  { api: "entities", skewMillis: 0, runs: seedCount(10) },
  { api: "runShards", skewMillis: 0, runs: seedCount(4) }
])("no call of $api fails in an orderly move, with clocks $skewMillis ms apart", { timeout: 900_000 }, async (runs) => {
  const report = await callsReport({ ...runs, firstSeed: 1 })
  assert.isUndefined(replay(report))
  assert.isAbove(report.trees, 0)
})

it("async handlers with busy keys fail no call in a move", { timeout: 900_000 }, async () => {
  assert.isUndefined(replay(await callsReport({ api: "runShards", skewMillis: 0, runs: 1, firstSeed: 16 })))
})
