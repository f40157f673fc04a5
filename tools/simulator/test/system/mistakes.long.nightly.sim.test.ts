/** A run without violations proves something only while the checker still finds planted mistakes. */
import { assert, it } from "vitest"

import { workloadOf } from "../../src/system/mistakes.ts"
import { runSystem } from "../../src/system/run.ts"

it.for([
  ["ahead-voter", "aheadVoter", { seed: 62 }],
  ["no-continuity", "rivalStep", { seed: 64 }],
  ["deletion-without-proof", "memberDeleted", { seed: 64 }],
  ["mark-without-proof", "falseAlarm", { seed: 6, stopAt: 1 }],
  ["isolated-serves", "isolatedServes", { seed: 3, stopAt: 1 }],
  ["damaged-serves", "damagedServes", { seed: 21, stopAt: 1 }],
  ["two-votes-at-once", "twoVotesAtOnce", { seed: 1 }],
  ["change-before-copy", "notCopied", { seed: 1 }],
  ["epochs-without-clock", "twoLeaders", { seed: 2 }],
  ["terms-without-clock", "tokenFell", { seed: 2 }],
  ["blind-vote", "twoLeaders", { seed: 11 }],
  ["no-wait-after-restore", "twoLeaders", { seed: 5 }]
] as const)("finds the mistake %s as %s", async ([mistake, rule, run]) => {
  const { violations } = await runSystem({ ...run, mistake, workload: workloadOf(mistake) })
  assert.strictEqual(violations[0]?.rule, rule)
})
