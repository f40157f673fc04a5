/** A run without violations proves something only while the checker still finds planted mistakes. */
import { assert, it } from "vitest"

import { workloadOf } from "../../src/system/mistakes.ts"
import { runSystem } from "../../src/system/run.ts"

/** A change of timing changes what a seed does, so the search goes on from the seed that last found the mistake. */
const seedsMax = 200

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
  ["terms-without-clock", "tokenFell", { seed: 5 }],
  ["blind-vote", "twoLeaders", { seed: 11 }],
  ["no-wait-after-restore", "twoLeaders", { seed: 47 }]
] as const)("finds the mistake %s as %s", async ([mistake, rule, run]) => {
  let found
  for (let seed = run.seed; found === undefined && seed < run.seed + seedsMax; seed++)
    found = (await runSystem({ ...run, seed, mistake, workload: workloadOf(mistake) })).violations[0]
  assert.strictEqual(found?.rule, rule)
})
