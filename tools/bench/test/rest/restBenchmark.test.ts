import { assert, describe, it } from "@effect/vitest"

import { brokenAtRest } from "../../src/rest/restBenchmark.ts"

const node = { what: "Node alone", residentBytes: 50e6, cpuPercent: 0.1 }
const agent = { what: "agent", residentBytes: 200e6, loneResidentBytes: 100e6, cpuPercent: 2, replicaCpuPercent: 2 }

describe("an agent at rest", () => {
  it("may take twice the memory of a lone agent, and as much processor time as its replica", () => {
    assert.deepStrictEqual(brokenAtRest([node, agent]), [])
  })

  it("misses its targets with more of either, and says how much", () => {
    assert.deepStrictEqual(brokenAtRest([node, { ...agent, residentBytes: 210e6, cpuPercent: 3 }]), [
      "agent took 2.10 times the memory of a lone agent; the target is 2",
      "agent took 1.50 times its replica's processor time; the target is 1"
    ])
  })
})
