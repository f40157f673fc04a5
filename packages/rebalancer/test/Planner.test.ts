import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"

import { makeSnapshot, makeSteadyPlanner, Planner, planShards, SnapshotInvalid } from "../src/index.ts"
import { plannerContract } from "../src/testing/index.ts"
import { seededRandom } from "./support/seededNoise.ts"

describe("Planner.layer", () => {
  for (const { name, run } of plannerContract) it.effect(name, () => Effect.provide(run, Planner.layer()))
})

/** Few shards on each node, so that the search is long. The first four nodes are hot. */
const hardToBalance = (shards: number) => {
  const random = seededRandom(1)
  return makeSnapshot({
    dimensions: ["cpu", "bytes", "keys"],
    nodes: Array.from({ length: 40 }, (_, node) => ({ id: `n${node}` })),
    shards: Array.from({ length: shards }, (_, shard) => ({
      replicas: [`n${shard % 40}`],
      load: [(shard % 40 < 4 ? 9 : 1) * (1 + 10 * random()), 1 + 10 * random(), 1 + random()]
    }))
  })
}

describe("Planner.layer", () => {
  it.live("leaves a long search to its thread, however small the cluster, and keeps its memory", () =>
    Effect.gen(function* () {
      const planner = yield* Planner
      const planHere = makeSteadyPlanner()
      const snapshot = hardToBalance(160)
      const planning = yield* Effect.forkChild(planner.plan(snapshot), { startImmediately: true })
      assert.isUndefined(planning.pollUnsafe())
      assert.deepStrictEqual(yield* Fiber.join(planning), planHere(snapshot))
      assert.deepStrictEqual(yield* planner.plan(snapshot), planHere(snapshot))
    }).pipe(Effect.provide(Planner.layer()))
  )
})

describe("planShards", () => {
  it("refuses a faulty snapshot, and says what would be right", () => {
    const snapshot = makeSnapshot({
      dimensions: ["cpu", "bytes"],
      nodes: [{ id: "a", capacity: [1] }],
      shards: []
    })
    assert.throws(() => planShards(snapshot), SnapshotInvalid, "capacity of a has 1 numbers, 2 dimensions need 2")
  })
})
