import { assert, it } from "@effect/vitest"

import { seenDecision } from "../../src/dev/view/seenDecision.ts"

it.each([
  { best: "alpha", gainMillis: 0, wellPlaced: true },
  { best: "bravo", gainMillis: 1.7, wellPlaced: true },
  { best: "bravo", gainMillis: 200, wellPlaced: false }
])("when $best would save $gainMillis ms, alpha is well placed: $wellPlaced", ({ wellPlaced, ...gain }) => {
  const action = { _tag: "Stay", reason: { _tag: "gainTooSmall", neededMillis: 250, ...gain } }
  assert.strictEqual(seenDecision("alpha", { action, leader: "alpha", term: 1 }).wellPlaced, wellPlaced)
})
