/** Removals and replacements against careless engines. The nightly run has 10,000 seeds on each. */
import { nextRemovalStep } from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"

import { type RemovalRun, runRemoval } from "../../src/removal/run.ts"
import { searchSeeds, seedsFrom } from "../seedCount.ts"

const runs = (seeds: ReadonlyArray<number>, run: Omit<RemovalRun, "seed">) =>
  seeds.map((seed) => ({ seed, ...runRemoval({ ...run, seed }) }))

const brokenIn = (results: ReturnType<typeof runs>) =>
  results.flatMap(({ broken, seed }) => (broken === undefined ? [] : [`seed ${seed}: ${broken}`]))

describe("a removal under faults", () => {
  for (const engine of ["rqlite", "etcd", "nats"] as const) {
    it(`sends no unsafe change, and ends or says what it waits for: ${engine}`, () => {
      const results = runs(searchSeeds(10_000), { engine })
      assert.deepStrictEqual(brokenIn(results).slice(0, 5), [])
      const ends = Map.groupBy(results, ({ end }) => end)
      assert.isAbove(ends.get("done")?.length ?? 0, results.length / 2)
      assert.containsAllKeys(ends, ["cancelled", "the new node to start"])
    })
  }
})

const blindTo = (blind: (reading: Parameters<typeof nextRemovalStep>[1]) => typeof reading) =>
  ((removal, reading) => nextRemovalStep(removal, blind(reading))) satisfies typeof nextRemovalStep

const neverUndoes: typeof nextRemovalStep = (removal, reading) =>
  removal.isCancelled === true ? { _tag: "Done" } : nextRemovalStep(removal, reading)

describe("the simulation notices a step function that", () => {
  it("overlooks a member that hangs", () => {
    const step = blindTo((reading) => ({
      ...reading,
      members: reading.members.map((member) => ({ ...member, answers: true, isCaughtUp: true }))
    }))
    assert.isNotEmpty(brokenIn(runs(seedsFrom(1, 100), { engine: "etcd", step })))
  })

  it("undoes nothing at a cancel", () => {
    assert.include(
      brokenIn(runs(seedsFrom(1, 500), { engine: "etcd", step: neverUndoes })).join(),
      "a cancel leaves its learner"
    )
  })

  it("overlooks the streams of a server", () => {
    const step = blindTo((reading) => ({ ...reading, replicaSets: [] }))
    assert.include(brokenIn(runs(seedsFrom(1, 100), { engine: "nats", step })).join(), "a living member holds nothing")
  })
})
