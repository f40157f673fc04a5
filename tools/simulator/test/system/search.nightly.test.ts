import { assert, it } from "vitest"

import { replay, searchSystem } from "../../src/system/search.ts"
import { workloadNames } from "../../src/system/workloads/workloads.ts"

it.each(workloadNames)("%s keeps its promises with a minute of fresh seeds", async (workload) => {
  const firstSeed = 1 + Math.floor(Math.random() * 2 ** 30)
  const failures = []
  for await (const row of searchSystem({ workloads: [workload], firstSeed, runs: Infinity, seconds: 60 }))
    failures.push(replay(row) ?? "")
  assert.strictEqual(failures.join("\n").trim(), "")
})
