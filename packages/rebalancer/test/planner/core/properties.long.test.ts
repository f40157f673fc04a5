import { assert, describe, it } from "@effect/vitest"

import { type ClusterSnapshot, makeSnapshot } from "../../../src/planner/core/model/snapshot.ts"
import { followPlans } from "../../support/followPlans.ts"
import { afterPlan, loadsOf, planUnlimited } from "../../support/plans.ts"
import { seededRandom } from "../../support/seededNoise.ts"

const seeds = Array.from({ length: 60 }, (_, index) => index + 1)

/** Up to 4 nodes and 10 shards, whose loads differ by up to a hundred times. */
const smallCluster = (seed: number): ClusterSnapshot => {
  const random = seededRandom(seed)
  const below = (limit: number): number => Math.floor(random() * limit)
  const nodes = Array.from({ length: 2 + below(3) }, (_, index) => ({ id: `n${index}` }))
  return makeSnapshot({
    dimensions: ["ops"],
    nodes,
    shards: Array.from({ length: 4 + below(7) }, () => ({
      replicas: [`n${below(nodes.length)}`],
      load: [1 + below(10) ** (1 + below(2))]
    }))
  })
}

/** The lowest maximum of any placement, by trying them all; a branch ends where it is no better than the best. */
const bestMaximum = (loads: ReadonlyArray<number>, nodes: number): number => {
  const largestFirst = loads.toSorted((a, b) => b - a)
  const sums = Array.from({ length: nodes }, () => 0)
  let best = Infinity
  const place = (index: number): void => {
    const load = largestFirst[index]
    if (load === undefined) {
      best = Math.max(...sums)
      return
    }
    for (const [node, sum] of sums.entries()) {
      // Nodes with equal sums are interchangeable.
      if (sum + load >= best || sums.indexOf(sum) < node) continue
      sums[node] = sum + load
      place(index + 1)
      sums[node] = sum
    }
  }
  place(0)
  return best
}

const eager = { start: 0.002, settle: 0.001 }

const copiesOf = (shard: number): number => 1 + (shard % 4)

/** One to four copies of each shard, four racks, two kinds of load, one node draining. */
const constrained = (seed: number): ClusterSnapshot => {
  const random = seededRandom(seed)
  return makeSnapshot({
    dimensions: ["cpu", "bytes"],
    nodes: Array.from({ length: 12 }, (_, index) => ({
      id: `n${index}`,
      domains: [`rack ${index % 4}`],
      ...(index === seed % 12 ? { condition: "draining" as const } : {})
    })),
    shards: Array.from({ length: 120 }, (_, shard) => {
      const first = Math.floor(random() ** 2 * 12)
      return {
        replicas: Array.from({ length: copiesOf(shard) }, (__, copy) => `n${(first + copy) % 12}`),
        load: [random() * 10, random() * 10]
      }
    })
  })
}

describe("a plan", () => {
  it.each(seeds)("comes within 5 %% of the optimum of a small cluster (seed %i)", (seed) => {
    const snapshot = smallCluster(seed)
    const best = bestMaximum([...snapshot.shards.load], snapshot.nodes.length)
    const reached = Math.max(...loadsOf(afterPlan(snapshot, planUnlimited(snapshot, eager))))
    assert.isAtMost(reached, best * 1.05)
  })

  it("never claims a bound that a placement beats", () => {
    for (const seed of seeds) {
      const snapshot = smallCluster(seed)
      const total = snapshot.shards.load.reduce((a, b) => a + b, 0)
      const best = (bestMaximum([...snapshot.shards.load], snapshot.nodes.length) * snapshot.nodes.length) / total
      assert.isAtMost(planUnlimited(snapshot).balance[0]?.bound ?? Number.NaN, best + 1e-9, `seed ${seed}`)
    }
  })

  it("keeps copies on different nodes and racks, off the draining one, whatever the load", () => {
    for (const seed of seeds) {
      const snapshot = constrained(seed)
      const after = afterPlan(snapshot, planUnlimited(snapshot))
      for (let shard = 0; shard < 120; shard++) {
        const nodes = [...after.shards.replicas.subarray(shard * 4, shard * 4 + 4)].filter((node) => node >= 0)
        assert.strictEqual(
          new Set(nodes.map((node) => node % 4)).size,
          copiesOf(shard),
          `seed ${seed}, shard ${shard}: ${nodes.join(" ")}`
        )
        assert.notInclude(nodes, seed % 12)
      }
    }
  })

  it("leaves equal nodes at most one replica apart, however many replicas each shard has and wants", () => {
    for (const seed of seeds) {
      const random = seededRandom(seed)
      const ids = Array.from({ length: 5 + (seed % 4) }, (_, index) => `n${index}`)
      const shards = Array.from({ length: 30 }, () => ({
        replicas: ids.slice(0, Math.floor(random() * 5)),
        wanted: 1 + Math.floor(random() * 5),
        load: [1]
      }))
      const input = { dimensions: ["replicas"], nodes: ids.map((id) => ({ id })), shards }
      const held = followPlans(input, { movesPerNode: 1 + (seed % 3) }).cluster.shards.flatMap(
        ({ replicas }) => replicas
      )
      const counts = ids.map((id) => held.filter((one) => one === id).length)
      assert.isAtMost(Math.max(...counts) - Math.min(...counts), 1, `seed ${seed}`)
    }
  })

  it("leaves nothing to do for the next one", () => {
    for (const seed of seeds) {
      const snapshot = constrained(seed)
      const after = afterPlan(snapshot, planUnlimited(snapshot))
      assert.deepStrictEqual(planUnlimited(after).moves, [], `seed ${seed}`)
    }
  })

  it("is the same for the same snapshot, and for loads in another unit", () => {
    for (const seed of seeds) {
      const snapshot = constrained(seed)
      const scaled = {
        ...snapshot,
        shards: { ...snapshot.shards, load: snapshot.shards.load.map((load) => load * 1024) }
      }
      const plan = planUnlimited(snapshot)
      assert.deepStrictEqual(planUnlimited(snapshot), plan)
      assert.deepStrictEqual(planUnlimited(scaled).moves, plan.moves)
    }
  })

  it("changes nothing in the snapshot", () => {
    const snapshot = constrained(1)
    const before = structuredClone(snapshot)
    planUnlimited(snapshot)
    assert.deepStrictEqual(snapshot, before)
  })

  it("cut short takes the moves that help most", () => {
    const snapshot = makeSnapshot({
      dimensions: ["ops"],
      nodes: [{ id: "hot" }, { id: "warm" }, { id: "cold" }],
      shards: [
        ...Array.from({ length: 20 }, () => ({ replicas: ["warm"], load: [10] })),
        ...Array.from({ length: 40 }, () => ({ replicas: ["hot"], load: [10] }))
      ]
    })
    const { hot, moves } = planUnlimited(snapshot, { maxMoves: 5 })
    assert.deepStrictEqual(
      moves.map(({ from }) => from),
      ["hot", "hot", "hot", "hot", "hot"]
    )
    assert.deepStrictEqual(hot[0]?.reason, { _tag: "laterPlan" })
  })
})
