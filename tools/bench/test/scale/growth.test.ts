import { assert, describe, it } from "vitest"

import { missedTargets, withGrowth } from "../../src/scale/growth.ts"

const run = (size: number, cpuMillis: number, stallMillis = 0, work?: number) => ({
  size,
  phases: [{ name: "start", seconds: 1, cpuMillis, memoryBytes: 0, stallMillis, work }]
})

describe("the benchmark of scale", () => {
  it("gives the growth for ten times the size, whatever the step between two sizes", () => {
    const rows = withGrowth([run(10, 5), run(100, 50), run(10_000, 500_000)])
    assert.deepStrictEqual(
      rows.map(({ growth }) => growth),
      [undefined, 10, 100]
    )
  })

  it("gives the growth for ten times the work, if a phase says how much it had", () => {
    assert.strictEqual(withGrowth([run(10, 5, 0, 1), run(100, 500, 0, 100)])[1]?.growth, 10)
  })

  it("fails a quadratic cost and a long stall", () => {
    assert.deepStrictEqual(withGrowth([run(10, 5), run(100, 50, 251), run(1000, 5000)]).map(missedTargets), [
      [],
      ["the event loop stalled for 251 ms; the target is 250 ms"],
      ["ten times the size cost 100.0 times the processor time; the target is 15"]
    ])
  })
})
