import { assert, describe, it } from "@effect/vitest"

import { fullness, makeLayout } from "../../../src/planner/core/model/layout.ts"
import { type ClusterSnapshot, makeSnapshot, type SnapshotInput } from "../../../src/planner/core/model/snapshot.ts"
import { settle } from "../../support/plans.ts"
import { seededRandom } from "../../support/seededNoise.ts"

interface Extreme {
  readonly nodes: number
  readonly shards: number
  readonly copies?: number
  readonly loadOf: (shard: number, random: () => number) => number
  readonly node?: Partial<SnapshotInput["nodes"][number]>
  readonly more?: Partial<ClusterSnapshot>
}

const extremes: Readonly<Record<string, Extreme>> = {
  "one giant among crumbs": { nodes: 20, shards: 500, loadOf: (shard) => (shard === 7 ? 1e6 : 1) },
  "shards that are all alike": { nodes: 60, shards: 600, loadOf: () => 1 },
  "no load at all": { nodes: 20, shards: 500, loadOf: () => 0 },
  "one node": { nodes: 1, shards: 500, loadOf: (_, random) => random() },
  "twenty nodes for each shard": { nodes: 200, shards: 10, loadOf: (_, random) => random() },
  "loads from 1e-300 to 1e300": {
    nodes: 20,
    shards: 300,
    loadOf: (_, random) => 10 ** (600 * random() - 300)
  },
  "less room than load": {
    nodes: 10,
    shards: 200,
    loadOf: (_, random) => random(),
    node: { limit: [1, 1] }
  },
  "more copies than racks": {
    nodes: 10,
    shards: 100,
    copies: 3,
    loadOf: (_, random) => random(),
    node: { domains: ["the only rack"] }
  },
  "tenants that no node suits": {
    nodes: 10,
    shards: 100,
    loadOf: (_, random) => random(),
    more: {
      tenants: [
        { shards: [0, 1, 2, 3], requires: ["gpu"] },
        { shards: Array.from({ length: 50 }, (_, index) => index + 10), perNodeMax: 1 }
      ]
    }
  }
}

/** Two dimensions; the first nodes have most shards. */
const clusterLike = ({ copies = 1, loadOf, more, node, nodes, shards }: Extreme, seed: number) => {
  const random = seededRandom(seed)
  return {
    ...makeSnapshot({
      dimensions: ["cpu", "bytes"],
      nodes: Array.from({ length: nodes }, (_, index) => Object.assign({ id: `n${index}` }, node)),
      shards: Array.from({ length: shards }, (_, shard) => {
        const first = Math.floor(random() ** 3 * nodes)
        return {
          replicas: Array.from({ length: copies }, (_, copy) => `n${(first + copy) % nodes}`),
          load: [loadOf(shard, random), loadOf(shard, random)]
        }
      })
    }),
    ...more
  }
}

const fullestOf = (snapshot: ClusterSnapshot): number => {
  const layout = makeLayout(snapshot)
  return Math.max(...snapshot.nodes.map((_, node) => fullness(layout, node)))
}

describe("a cluster with", () => {
  it.each(Object.entries(extremes))("%s gets no fuller, and settles in two plans", (_, extreme) => {
    for (let seed = 1; seed <= 3; seed++) {
      const start = clusterLike(extreme, seed)
      const { plans, snapshot } = settle(start)
      assert.isAtMost(fullestOf(snapshot), fullestOf(start) + 1e-9, `seed ${seed}`)
      assert.isAtMost(plans.filter(({ moves }) => moves.length > 0).length, 2, `seed ${seed}`)
    }
  })
})
