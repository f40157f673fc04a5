import { assert, it } from "vitest"

import { steadyLoad } from "../../../../../src/features/replicas/node/core/steadyReadings.ts"

const reportedAfter = (loads: number[]) =>
  loads.reduce((before, cpu) => steadyLoad(before, { cpu }), undefined).reported.cpu

it("reports a lasting change of load, and no noise", () => {
  assert.strictEqual(reportedAfter([100, 150, 50, 150, 50, 200, 100]), 100)
  assert.isAbove(reportedAfter([100, ...Array.from({ length: 30 }, () => 300)]), 240)
})
