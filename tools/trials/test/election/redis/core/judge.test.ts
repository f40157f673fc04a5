import { assert, it } from "vitest"

import { judge } from "../../../../src/election/redis/core/judge.ts"

it("finds the time with two leaders and with none, and tokens that repeat or fall", () => {
  const reigns = [
    { token: 5, fromMillis: 0, untilMillis: 100 },
    { token: 5, fromMillis: 70, untilMillis: 200 },
    { token: 1, fromMillis: 250, untilMillis: 400 }
  ]
  assert.deepStrictEqual(judge(reigns, 0, 300), {
    twoLeadersMillis: 30,
    noLeaderMillis: 50,
    sharedTokens: 1,
    fallenTokens: 1
  })
  assert.deepStrictEqual(judge(reigns, 90, 200), {
    twoLeadersMillis: 10,
    noLeaderMillis: 0,
    sharedTokens: 0,
    fallenTokens: 0
  })
})
