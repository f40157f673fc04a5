import { assert, it } from "vitest"

import { benchmarks } from "../src/benchmarks.ts"
import { smokeRuns } from "./smokeRuns.ts"

it("every benchmark has a smoke run", () => {
  assert.sameMembers(Object.keys(smokeRuns), Object.keys(benchmarks))
})
