import { assert, it } from "@effect/vitest"

import { makeSteadyPlanner } from "../../../src/core/planner/steadyPlanner.ts"

/** Two nodes with equally many keys; the only shard of `a` takes this much processor time. */
const reading = (cpu: number) => ({
  dimensions: ["cpu", "keys"],
  nodes: ["a", "b"].map((id) => ({ id, condition: "active" as const })),
  shards: {
    count: 2,
    copies: 1,
    replicas: Int32Array.of(0, 1),
    load: Float64Array.of(cpu, 100, cpu / 3, 100)
  }
})

const lastPlan = (cpus: ReadonlyArray<number>) => cpus.map(reading).map(makeSteadyPlanner()).at(-1)
const idle = (readings: number) => Array.from({ length: readings }, () => 0)
const bursts = [90, 0, 90, 0, 90, 0, 90]

it("a node that was hot is no longer called hot when the load has ended", () => {
  const plan = lastPlan([...bursts, ...idle(24)])
  assert.deepStrictEqual(plan?.hot, [])
  assert.strictEqual(plan?.rest?._tag, "balanced")
})

it("load that comes in bursts still counts between them", () => {
  const plan = lastPlan([...bursts, ...idle(15), 90, ...idle(15)])
  assert.include(plan?.hot[0], { node: "a", dimension: "cpu" })
})
