import { assert, it } from "@effect/vitest"

import { slotDiagnosis, type SlotSentences } from "../../../../src/features/slots/core/slotDiagnosis.ts"
import { applyCheck, noProblems } from "../../../../src/runtime/status/core/problemChanges.ts"

const checked = (sentences: SlotSentences) => ({
  findings: slotDiagnosis(sentences).problems.map(({ faults, sentence }) => ({
    code: "slots",
    level: "problem" as const,
    members: [],
    subject: faults[0] ?? sentence,
    summary: sentence
  }))
})

const endedBy = (first: SlotSentences, next: SlotSentences) => {
  let memory = noProblems
  for (let round = 0; round < 2; round++) [memory] = applyCheck(memory, checked(first))
  return applyCheck(memory, checked(next))[1].ended.length > 0
}

const blocked = (blockedMoves?: string) => ({ blockedMoves, waits: [] })
const waiting = (sentence: string) => ({ blockedMoves: undefined, waits: [sentence] })

it("blocked moves are one problem until slots can move, whichever server is named", () => {
  assert.isFalse(endedBy(blocked("a:1 does not answer"), blocked("b:1 does not answer")))
  assert.isTrue(endedBy(blocked("a:1 does not answer"), blocked()))
  assert.isTrue(endedBy(blocked("a:1 does not answer"), waiting("b:1 lacks a module")))
})

it("the wait of one primary ends although another primary begins to wait", () =>
  assert.isTrue(endedBy(waiting("a:1 lacks a module"), waiting("b:1 lacks a module"))))
