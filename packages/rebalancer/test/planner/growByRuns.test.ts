import * as fc from "fast-check"
import { assert, describe, it } from "vitest"

import type { ExplainedPlan } from "../../src/planner/core/model/plan.ts"
import { randomBelow } from "../../src/planner/core/model/search.ts"
import type { ClusterSnapshot } from "../../src/planner/core/model/snapshot.ts"
import { planShards } from "../../src/planner/core/planShards.ts"
import { makeSteadyPlanner } from "../../src/planner/core/steadyPlanner.ts"

const count = 4096
const whole = { maxMoves: count, movesPerNode: count }
const thirds = () => Int32Array.from({ length: count }, (_, slot) => Math.floor((3 * slot) / count))

const snapshotOf = (
  owners: Int32Array,
  nodes: number,
  loadOf: (slot: number) => ReadonlyArray<number>
): ClusterSnapshot => ({
  dimensions: ["cpu", "keys"],
  amounts: ["keys"],
  prefersRuns: true,
  nodes: Array.from({ length: nodes }, (_, node) => ({ id: String(node), condition: "active" })),
  shards: {
    count,
    copies: 1,
    replicas: owners.slice(),
    load: Float64Array.from(Array.from(owners, (_, slot) => loadOf(slot)).flat())
  }
})

const fullest = ({ balance }: ExplainedPlan) => Math.max(...balance.map(({ after }) => after))

type Traffic = Record<"busy" | "keysPerSlot" | "nodeNoise" | "readingsBefore" | "seed", number>

/** The slots that a scale-out moves, over the fewest for its balance. */
const excessOf = ({ busy, keysPerSlot, nodeNoise, readingsBefore, seed }: Traffic) => {
  const state = { seed }
  const random = () => randomBelow(state, 1e6) / 1e6
  const plan = makeSteadyPlanner(whole)
  const owners = thirds()
  let moved = 0
  for (let round = 0; round < readingsBefore + 8; round++) {
    const off = Array.from({ length: 4 }, () => 1 + nodeNoise * (2 * random() - 1))
    const read = (slot: number) => [random() < busy ? -Math.log(1 - random()) * off[owners[slot]] : 0, keysPerSlot]
    const { moves } = plan(snapshotOf(owners, round < readingsBefore ? 3 : 4, read))
    for (const { shard, to } of moves) owners[shard] = Number(to)
    moved += moves.length
  }
  // All slots are alike, so a node's true load is its number of slots.
  const most = Math.max(...[0, 1, 2, 3].map((node) => owners.filter((owner) => owner === node).length))
  assert.isAtMost(most, (1.05 * count) / 4)
  return moved / (count - 3 * most)
}

describe("a scale-out", () => {
  it("from three to four moves at most 1.15 times the fewest slots for its balance, under noisy readings", async () => {
    const traffic = fc.record({
      seed: fc.nat(),
      /** Part of the slots that a reading finds busy. */
      busy: fc.constantFrom(0.05, 0.3, 1),
      /** A whole node's reading is off by up to this part, as when its machine is busy. */
      nodeNoise: fc.constantFrom(0, 0.1, 0.2),
      keysPerSlot: fc.constantFrom(0, 10),
      readingsBefore: fc.nat(4)
    })
    await fc.assert(
      fc.property(traffic, (one) => assert.isAtMost(excessOf(one), 1.15)),
      { numRuns: 25 }
    )
  })

  it("keeps that bound where few slots are busy and only one reading came before", () => {
    const traffic = { seed: 1_375_693_317, busy: 0.05, nodeNoise: 0, keysPerSlot: 10, readingsBefore: 1 }
    assert.isAtMost(excessOf(traffic), 1.15)
  })

  it("keeps that bound where moved slots are idle in most readings", () => {
    assert.isAtMost(excessOf({ seed: 0, busy: 0.05, nodeNoise: 0, keysPerSlot: 0, readingsBefore: 3 }), 1.15)
  })

  it("takes more from the node with more keys, and shares it out between two new nodes", () => {
    const owners = thirds()
    const plan = planShards(
      snapshotOf(owners, 5, (slot) => [0, owners[slot] === 0 ? 20 : 10]),
      whole
    )
    assert.isAtMost(fullest(plan), 1.05)
    assert.deepStrictEqual(new Set(plan.moves.map(({ to }) => to)), new Set(["3", "4"]))
  })

  it("moves a few large slots alone, without the empty ones between them", () => {
    const plan = planShards(
      snapshotOf(thirds(), 4, (slot) => [0, slot % 170 === 100 ? 1000 : 0]),
      whole
    )
    assert.lengthOf(plan.moves, 6)
  })

  it("still relieves a node that is hot beyond doubt", () => {
    const snapshot = snapshotOf(thirds(), 4, (slot) => [slot < 1000 && slot % 10 === 0 ? 100 : 0, 10])
    assert.isAtMost(fullest(makeSteadyPlanner(whole)(snapshot)), 1.1)
  })
})
