/** Runs of the slow workloads that once broke a promise. */
import { assert, it } from "vitest"

import { runSystem, type SystemRun } from "../../src/system/run.ts"

// The first catches the mistake `ahead-voter` on rqlite. The second catches `no-continuity` and `deletion-without-proof` on etcd.
// In the third, the next coordinator does not hear the nodes that have a group's first id.
// In the fourth, a learner first responds after two of its voters have been replaced.
// In the fifth, an operator recovers from a replica that is named as its node, beside a newer one.
it.for([62, 64, 307_480_049, 851_233_030, 903_114_199])(
  "keeps its promises with the seed %i of replicas",
  async (seed) => {
    assert.deepStrictEqual((await runSystem({ workload: "replicas", seed })).violations, [])
  }
)

// A learner is removed while its agent is away, and still lists the only voter of the new group.
it("keeps its promises with a learner that misses its group's growth", async () => {
  const run: SystemRun = { workload: "tenants", seed: 417_552_009, stopAt: 1118 }
  assert.deepStrictEqual((await runSystem(run)).violations, [])
})

// In the first, a deposed coordinator's order reaches a deleted group. In the second, a group grows just after its recovery.
// In the third, a deletion misses a prepared replica.
it.for([594_938_444, 594_938_453, 1028])("keeps its promises with the seed %i of tenants", async (seed) => {
  assert.deepStrictEqual((await runSystem({ workload: "tenants", seed })).violations, [])
})

it("publishes no backup of a replica whose full disk has dropped commits", async () => {
  assert.deepStrictEqual((await runSystem({ workload: "tenants", seed: 16, stopAt: 1 })).violations, [])
})

it("keeps five voters when a vote moves while another voter is being added again", async () => {
  assert.deepStrictEqual((await runSystem({ workload: "votes", seed: 149_004_851 })).violations, [])
})

it("gives a reinstalled spare its vote back, although no other spare is left", async () => {
  assert.deepStrictEqual((await runSystem({ workload: "votes", seed: 62_000_035 })).violations, [])
})

it("keeps its promises when a move of tenants is cancelled just after the promotion", async () => {
  assert.deepStrictEqual((await runSystem({ workload: "tenants", seed: 3_783_923 })).violations, [])
})
