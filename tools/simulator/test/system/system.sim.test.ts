import { assert, describe, it } from "vitest"

import { runSystem, type SystemRun } from "../../src/system/run.ts"
import { replay, type Search, searchSystem } from "../../src/system/search.ts"
import { workloadNames } from "../../src/system/workloads/workloads.ts"
import { hasAllSeeds } from "../seedCount.ts"

const isLong = hasAllSeeds

/** One run of each takes seconds. */
const slow = new Set(["replicas", "tenants", "votes", "operatedShards"])
const names = workloadNames.filter((name) => hasAllSeeds || !slow.has(name))

/**
 * Runs that once broke a promise. A change to a workload gives its seeds other meanings: find them anew by undoing each
 * fix.
 */
const onceFailed: Readonly<Record<string, SystemRun>> = {
  "a listener that never settles": { workload: "lead", seed: 5 },
  "a stop during a claim of the lease": { workload: "lead", seed: 54, stopAt: 29 },
  "an owner whose machine is suspended": { workload: "shards", seed: 104 },
  "a coordinator that stops with a short handOver": { workload: "shards", seed: 49 },
  "a job that outlasts the stop": { workload: "jobs", seed: 1_046_954_430, stopAt: 139 },
  "a late takeover by a process that stands aside": { workload: "lead", seed: 1_042_325_293 },
  "a close that hangs during a cut": { workload: "shards", seed: 760_098_280 },
  "a peer whose earlier work never ends": { workload: "lead", seed: 385_035_301 },
  "a stop of jobs while the store hangs": { workload: "jobs", seed: 385_035_356 },
  "a drain of all nodes": { workload: "agents", seed: 606_892_472 },
  "a tick before its election is set up": { workload: "starved", seed: 4 },
  "a catch-up that stalls": { workload: "shards", seed: 420_686_614 },
  "a move back to a process whose work never ends": { workload: "shards", seed: 20_674_455 },
  "a read that comes after its timeout, before a restore": { workload: "operatedLead", seed: 920_240 },
  "a backup before the poll that marks its replica": { workload: "tenants", seed: 273_577_431, stopAt: 1459 }
}

const freshSeed = () => 1 + Math.floor(Math.random() * 2 ** 30)

/** How to repeat each run that broke a promise. */
const failuresOf = async (search: Search) => {
  const failures = []
  for await (const row of searchSystem(search)) failures.push(replay(row) ?? "")
  return failures.join("\n").trim()
}

describe("the real code in the simulator", () => {
  it.each(names)("gives the same trace for a seed of %s, whatever ran before", async (workload) => {
    const run = { workload, seed: freshSeed(), stopAt: hasAllSeeds ? undefined : 50 }
    const { traceHash, violations } = await runSystem(run)
    assert.deepStrictEqual(violations, [], `seed ${run.seed}`)
    const other = await runSystem({ ...run, seed: run.seed + 1, stopAt: 1 })
    assert.notStrictEqual(other.traceHash, traceHash)
    assert.strictEqual((await runSystem(run)).traceHash, traceHash, `seed ${run.seed}`)
  })

  it.each(Object.entries(onceFailed))("keeps its promises with %s", async (_, run) => {
    assert.deepStrictEqual((await runSystem(run)).violations, [])
  })

  it.for([
    ["a move of replicas is cancelled just after the promotion", 120_195_626],
    ["a promotion arrives after its learner's removal", 166_722_458]
  ] as const)("keeps its promises when %s", async ([, seed], { skip }) => {
    skip(!isLong, "it runs only at night")
    assert.deepStrictEqual((await runSystem({ workload: "replicas", seed })).violations, [])
  })

  it("keeps its promises with fresh seeds", async () => {
    const seconds = 3
    // A few slow runs would use up this time. The nightly search has them.
    const workloads = workloadNames.filter((name) => !slow.has(name))
    assert.strictEqual(await failuresOf({ workloads, firstSeed: freshSeed(), runs: Infinity, seconds }), "")
  })

  it("stops in order at each step of a start", async () => {
    const seconds = isLong ? 15 : 2
    assert.strictEqual(
      await failuresOf({ workloads: ["lead"], firstSeed: freshSeed(), runs: 1, seconds, stopAt: "each" }),
      ""
    )
  })
})
