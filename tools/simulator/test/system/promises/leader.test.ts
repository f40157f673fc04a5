import { assert, describe, it } from "vitest"

import { checkLeaders, type LeaderReport, missingLeader } from "../../../src/system/promises/leader.ts"

const leaseMillis = 1000

const event = (at: number, process: string, report: LeaderReport, troubleUntilMillis = -Infinity) => ({
  ...report,
  at,
  process,
  awakeMillis: at,
  troubleUntilMillis
})
const of = (_tag: "Began" | "Ended" | "Leads" | "Unaware") => (at: number, process: string, token: number) =>
  event(at, process, { _tag, token })
const began = of("Began")
const ended = of("Ended")
const leads = of("Leads")
const unaware = of("Unaware")
const reserved = event(10, "a1", { _tag: "Reserved", token: 1, untilMillis: 500, why: "is ending" })

describe("the promises about leaders", () => {
  it.each([
    ["a handover", [leads(0, "a1", 1), reserved, ended(20, "a1", 1), leads(30, "b1", 2)], []],
    ["an old leader after a new one", [leads(0, "b1", 2), leads(1, "a1", 1)], ["twoLeaders"]],
    ["one token in two processes", [leads(0, "a1", 1), leads(1, "b1", 1)], ["twoLeaders"]],
    ["work beside earlier work", [began(0, "a1", 1), began(1, "a1", 2)], ["workOverlaps"]],
    ["work with its old token", [began(0, "a1", 1), ended(1, "a1", 1), began(2, "a1", 1)], ["workOverlaps"]],
    ["a signal that is not aborted", [unaware(0, "a1", 1), unaware(1001, "a1", 1)], ["notAborted"]],
    ["a successor that does not wait", [reserved, leads(30, "b1", 2)], ["earlySuccessor"]],
    ["the same after a fault", [reserved, event(30, "b1", { _tag: "Leads", token: 2 }, 20)], []]
  ])("judge %s", (_, events, rules) => {
    assert.deepStrictEqual(
      checkLeaders(events, leaseMillis).map(({ rule }) => rule),
      rules
    )
  })

  it("miss a leader until one has worked for a whole lease", () => {
    const events = [leads(0, "a1", 1), leads(600, "b1", 2), leads(1500, "b1", 2)]
    assert.isDefined(missingLeader(events, 0, leaseMillis))
    assert.isUndefined(missingLeader([...events, leads(1600, "b1", 2)], 0, leaseMillis))
    assert.isDefined(missingLeader(events, 2000, leaseMillis))
  })
})
