import { assert, describe, it } from "@effect/vitest"

import { slowCommands } from "../../src/rest/commandTimes.ts"
import { brokenAtRest } from "../../src/rest/restBenchmark.ts"

const node = { what: "Node alone", residentBytes: 50e6 }
const agent = { what: "agent", residentBytes: 155e6, cpuPercent: 3, replicaCpuPercent: 5 }

describe("an agent at rest", () => {
  it("may take 3.1 times the memory of Node alone, and 60 % of its replica's processor time", () => {
    assert.deepStrictEqual(brokenAtRest([node, agent]), [])
  })

  it("misses its targets with more of either, and says how much", () => {
    assert.deepStrictEqual(brokenAtRest([node, { ...agent, residentBytes: 160e6, replicaCpuPercent: 4 }]), [
      "agent took 3.20 times the memory of Node alone; the target is 3.1",
      "agent took 75 % of its replicas' processor time; the target is 60 %"
    ])
  })
})

describe("a command", () => {
  it("may take 150 ms where Node alone takes 40, and more on a slower machine", () => {
    const status = { command: "status", firstMillis: 300, medianMillis: 160, nodeMillis: 40 }
    assert.deepStrictEqual(slowCommands([status]), ["coterie status: 160 ms, against a limit of 150"])
    assert.deepStrictEqual(slowCommands([{ ...status, nodeMillis: 50 }]), [])
  })
})
