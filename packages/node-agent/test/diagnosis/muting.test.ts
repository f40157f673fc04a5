import { expect, it } from "vitest"

import { diagnose } from "../../src/engines/core/diagnose.ts"
import { unreadable } from "../../src/engines/core/rules/reading.ts"
import { groupOf, membersOn, readingOf } from "../support/engineReadings.ts"

it("the groups are judged once the finding that made the view partial is muted", () => {
  const split = { code: "db.split", level: "problem", impairs: "view", members: [], summary: "" } as const
  const group = groupOf("db", { n1: "current", n2: "current", n3: "cutOff" })
  const reading = { ...readingOf(membersOn("a", "b", "c"), group), findings: [split] }
  const { findings, verdict } = diagnose(reading, { muted: ["db.split"] })
  expect(verdict).toBe("degraded")
  expect(findings.map(({ code }) => code)).toContain("copy.cutOff")
})

it("an engine that cannot be read is not ok, whatever is muted", () => {
  const reading = { members: [], groups: [], findings: unreadable({ summary: "no answer" }), unchecked: [] }
  expect(diagnose(reading, { muted: ["engine.unreadable"] })).toMatchObject({
    verdict: "degraded",
    muted: []
  })
})
