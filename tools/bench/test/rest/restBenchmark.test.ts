import { assert, describe, it } from "@effect/vitest"

import { slowCommands } from "../../src/rest/commandTimes.ts"
import { brokenAtRest } from "../../src/rest/restBenchmark.ts"

const row = { what: "agent", residentBytes: 100e6, heapBytes: 30e6, cpuPercent: 0.5, messagesPerSecond: 100 }

describe("an agent at rest", () => {
  it("keeps its promise below 135 MB and 1 % of a core", () => {
    assert.deepStrictEqual(brokenAtRest([row]), [])
  })

  it("breaks it with more memory or more time of the processor, and says how much", () => {
    assert.deepStrictEqual(brokenAtRest([{ ...row, residentBytes: 140e6, cpuPercent: 1.5 }]), [
      "agent: 140 MB, against a limit of 135",
      "agent: 1.50 % of a core, against a limit of 1"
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
