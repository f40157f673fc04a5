import * as planner from "@coterie/rebalancer"
import { assert, it } from "vitest"

import { judge } from "../../src/judge/judge.ts"
import { randomCluster } from "../../src/judge/randomCluster.ts"

it("the checker finds nothing in 300 clusters, and the solver beats the planner in at most 1 % of them", () => {
  const verdicts = Array.from({ length: 300 }, (_, index) => ({
    seed: 1 + index,
    ...judge(planner, randomCluster(1 + index))
  }))
  assert.isEmpty(verdicts.filter(({ findings }) => findings.length > 0))
  const missed = verdicts.filter(({ miss }) => miss !== undefined).map(({ seed }) => seed)
  assert.isAtMost(missed.length, 3, `seeds ${missed.join(", ")}`)
})
