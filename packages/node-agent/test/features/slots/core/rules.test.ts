import { applyRules, findingKey } from "@coterie/election/rules"
import { assert, it } from "@effect/vitest"

import { largeKeyNotes, slotRules } from "../../../../src/features/slots/core/rules.ts"

it("slots that stay for a large key are named, but not in the explanation of another slot", () => {
  const ranges = [{ first: 3000, last: 3999 }]
  assert.include(largeKeyNotes(ranges)[0], "a very large key is among slots 3000-3999")
  assert.lengthOf(largeKeyNotes(ranges, 3999), 1)
  assert.isEmpty([...largeKeyNotes(ranges, 4000), ...largeKeyNotes([])])
})

const findingsWith = (facts) => applyRules(slotRules, { waits: [], largeKeySlots: [], lostPins: [], ...facts })
const keysWith = (facts) => findingsWith(facts).map((finding) => findingKey(finding))
const waitOf = (primary, isProblem = true) => ({
  primary,
  subject: "modules",
  isProblem,
  sentence: `${primary} lacks a module`
})

it("blocked moves are one problem until slots can move, whichever server is named", () => {
  const first = keysWith({ blockedMoves: "a:1 does not answer" })
  assert.lengthOf(first, 1)
  assert.deepStrictEqual(keysWith({ blockedMoves: "b:1 does not answer" }), first)
  assert.isEmpty(keysWith({}))
  assert.notDeepEqual(keysWith({ waits: [waitOf("b:1")] }), first)
})

it("the wait of one primary ends although another primary begins to wait", () =>
  assert.notDeepEqual(keysWith({ waits: [waitOf("a:1")] }), keysWith({ waits: [waitOf("b:1")] })))

it("each fact has its code and level, and a wait that blocks the moves is reported once", () => {
  const findings = findingsWith({
    blockedMoves: waitOf("a:1").sentence,
    waits: [waitOf("a:1"), waitOf("b:1"), waitOf("c:1", false)],
    lostPins: [{ shard: 7, node: "d:1" }],
    largeKeySlots: [{ first: 9, last: 9 }]
  })
  assert.deepStrictEqual(
    findings.map(({ code, level, members }) => [code, level, ...members].join(" ")),
    [
      "slots.movesBlocked problem",
      "slots.primaryNotReady problem b:1",
      "slots.primaryNotReady note c:1",
      "slots.lostPin note",
      "slots.largeKey note"
    ]
  )
})
