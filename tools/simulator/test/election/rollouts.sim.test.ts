import { assert, it } from "vitest"

import { failureOf } from "../../src/election/report.ts"
import { runRollout } from "../../src/election/rollouts.ts"
import { searchSeeds } from "../seedCount.ts"

it("a rollout that waits for readiness finishes, with one leader at a time", () => {
  for (const seed of searchSeeds(400)) assert.isUndefined(failureOf(runRollout(seed)), `seed ${seed}`)
})
