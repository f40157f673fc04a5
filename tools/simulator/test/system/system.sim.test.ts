import { untilProcessStops } from "@coterie/election/-/src/lead/untilProcessStops.ts"
import { assert, describe, it } from "vitest"

import { runSystem } from "../../src/system/run.ts"
import { replay, searchSystem } from "../../src/system/search.ts"
import { workloadNames } from "../../src/system/workloads/workloads.ts"
import { firstSeed, hasAllSeeds, seedsFrom } from "../seedCount.ts"
import { cheapMistakes, whyNotFound } from "./findMistake.ts"

/** How many seeds each workload runs in the gate, and at night. */
const runsOf = {
  lead: [3, 30],
  operatedLead: [2, 20],
  jobs: [2, 20],
  starved: [1, 10],
  members: [1, 10],
  shards: [1, 10],
  operatedShards: [0, 4],
  rollouts: [0, 4],
  agents: [1, 4],
  replicas: [1, 5],
  tenants: [0, 5],
  votes: [0, 3]
}

/** How to repeat each run that broke a promise. */
const failuresOf = async (search) => {
  const rows = await Array.fromAsync(searchSystem({ firstSeed, seconds: Infinity, ...search }))
  return rows.flatMap((row) => replay(row) ?? []).join("\n")
}

/** Runs in which the checker once raised a false alarm, and the line of the trace that shows their case. */
const falseAlarms = [
  ["a job that outlasts the stop", { workload: "jobs", seed: 1_046_954_430, stopAt: 139 }, /must keep its lease/],
  ["a stop of jobs while the store hangs", { workload: "jobs", seed: 385_035_356 }, /needed more than twice handOver/],
  ["a catch-up that stalls", { workload: "shards", seed: 420_686_614 }, /ends a catch-up that has stalled/]
] as const

describe("the real code in the simulator", () => {
  it.for(workloadNames.filter((name) => hasAllSeeds || runsOf[name][0] > 0))(
    "keeps the promises of %s",
    async (workload) => {
      assert.strictEqual(await failuresOf({ workloads: [workload], runs: runsOf[workload][Number(hasAllSeeds)] }), "")
    }
  )

  it.for(hasAllSeeds ? workloadNames : ["lead", "jobs", "members"])(
    "gives the same trace for a seed of %s, whatever ran before",
    async (workload) => {
      const run = { workload, seed: firstSeed, stopAt: 50 }
      const { traceHash } = await runSystem(run)
      const other = await runSystem({ ...run, seed: firstSeed + 1, stopAt: 1 })
      assert.notStrictEqual(other.traceHash, traceHash)
      assert.strictEqual((await runSystem(run)).traceHash, traceHash)
    }
  )

  it("runs the same after this process has used the product itself", async () => {
    const run = { workload: "lead", seed: firstSeed, stopAt: 50 }
    const { traceHash } = await runSystem(run)
    untilProcessStops().ended()
    const after = await runSystem(run)
    assert.deepStrictEqual(after.violations, [])
    assert.strictEqual(after.traceHash, traceHash)
  })

  it("stops in order during a start", async () => {
    for (const stopAt of hasAllSeeds ? seedsFrom(1, 60) : [1, 4, 10, 25])
      assert.strictEqual(await failuresOf({ workloads: ["lead"], runs: 1, stopAt }), "")
  })

  it.for(falseAlarms.filter(([, { workload }]) => hasAllSeeds || workload === "jobs"))(
    "keeps its promises with %s",
    async ([, run, reached]) => {
      for (const seed of seedsFrom(run.seed, 20)) {
        const trace = []
        const { violations } = await runSystem({ ...run, seed }, (line) => trace.push(line))
        assert.deepStrictEqual(violations, [], `seed ${seed}`)
        if (trace.some((line) => reached.test(line))) return
      }
      assert.fail(`no run reaches the case; find a seed whose trace matches ${reached}`)
    }
  )

  it.for(cheapMistakes)("fails with the mistake %s, and passes without it", async (mistake) => {
    assert.isUndefined(await whyNotFound(mistake))
  })
})
