import { assert, it } from "@effect/vitest"

import { track, type Turn, untracked } from "../../../../src/features/decommission/core/tracking.ts"

/** Takes turns in, each at its second. */
const after = (...turns: ReadonlyArray<readonly [number, Partial<Turn>]>) =>
  turns.reduce(
    (before, [seconds, turn]) =>
      track(before, { stepsLeft: 4, blockers: [], awaitsOperator: false, ...turn }, 1000 * seconds),
    untracked
  )

const blocked = { blockers: [{ problem: "n3 does not answer", remedy: "start it" }] }
const sent = (outcome: string) => ({ sent: { summary: "remove n2", outcome, detail: "no" } })

it("a blocker is a wait until it has lasted", () => {
  assert.deepInclude(after([0, blocked], [2, blocked]), {
    blockers: [],
    waitsFor: "this to pass: n3 does not answer"
  })
  assert.deepInclude(after([0, blocked], [3, blocked]), blocked)
  assert.deepInclude(after([0, blocked], [2, {}], [3, blocked]), { blockers: [] })
})

it("a refused change blocks at once and is retried slowly; any other blocks when it has been repeated for long", () => {
  assert.deepInclude(after([0, sent("Refused")]), { pauseMillis: 5000 })
  assert.isEmpty(after([0, sent("NotYet")], [19, sent("NotYet")]).blockers)
  assert.lengthOf(after([0, sent("Accepted")], [20, sent("Accepted")]).blockers, 1)
})

it("a blocked operation promises no end", () => {
  assert.isUndefined(after([0, { ...blocked, etaMs: 12_000 }]).etaMs)
})

it("a repeated change is listed once", () => {
  assert.deepStrictEqual(after([0, sent("Unknown")], [1, sent("Accepted")], [2, sent("Accepted")]).changes, [
    "remove n2"
  ])
})

it("the estimate leaves out the time that the operator took", () => {
  assert.isUndefined(after([0, {}], [1, { stepsLeft: 3, awaitsOperator: true }]).etaMs)
  assert.strictEqual(after([0, { awaitsOperator: true }], [600, { stepsLeft: 3 }], [602, { stepsLeft: 2 }]).etaMs, 4000)
})
