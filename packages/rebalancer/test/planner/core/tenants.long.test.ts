import { assert, describe, it } from "@effect/vitest"

import {
  type ClusterSnapshot,
  findSnapshotFault,
  makeSnapshot,
  type Tenant
} from "../../../src/planner/core/model/snapshot.ts"
import { afterPlan, clusterOf, loadsOf, planUnlimited, settle, times } from "../../support/plans.ts"
import { seededRandom } from "../../support/seededNoise.ts"

/** Names of the nodes that have the tenant's shards, in their order. */
const homesOf = ({ nodes, shards }: ClusterSnapshot, { shards: own }: Tenant) =>
  own.map((shard) => nodes[shards.replicas[shard] ?? -1]?.id)

const planned = (snapshot: ClusterSnapshot) => {
  const plan = planUnlimited(snapshot)
  return { plan, after: afterPlan(snapshot, plan) }
}

describe("a tenant", () => {
  it("gets nodes with the attributes that it asks for, however full they are", () => {
    const tenant = { shards: [0, 1, 2, 3], requires: ["ssd"], forbids: ["us"] }
    const snapshot = {
      ...clusterOf(
        { a: times(10, 10), b: times(10, 10), c: times(10, 10) },
        { b: { attributes: ["ssd"] }, c: { attributes: ["ssd", "us"] } }
      ),
      tenants: [tenant]
    }
    const { after, plan } = planned(snapshot)
    assert.deepStrictEqual(homesOf(after, tenant), ["b", "b", "b", "b"])
    assert.deepStrictEqual(new Set(plan.moves.slice(0, 4).map(({ cause }) => cause)), new Set(["tenant"]))
    assert.isAtMost(Math.max(...loadsOf(after)), 110)
  })

  it("keeps its shards apart", () => {
    const tenant = { shards: [0, 1, 2], perNodeMax: 1 }
    const snapshot = {
      ...clusterOf({ a: times(3, 10), b: times(3, 10), c: times(3, 10) }),
      tenants: [tenant]
    }
    assert.lengthOf(new Set(homesOf(planned(snapshot).after, tenant)), 3)
  })

  it("keeps its shards together, also when their node drains", () => {
    const tenant = { shards: [0, 1, 2, 10], nodesMax: 1 }
    const loads = { a: times(10, 10), b: times(10, 10), c: times(10, 10) }
    const { after } = planned({ ...clusterOf(loads), tenants: [tenant] })
    assert.deepStrictEqual(new Set(homesOf(after, tenant)), new Set(["a"]))
    const nodes = after.nodes.map((node) =>
      node.id === "a" ? Object.assign({}, node, { condition: "draining" }) : node
    )
    const [home, ...others] = new Set(homesOf(planned({ ...after, nodes }).after, tenant))
    assert.deepStrictEqual([home !== "a", others], [true, []])
  })

  it("that cannot gather still leaves a node that is over its limit", () => {
    const tenant = { shards: [0, 1, 2, 3], nodesMax: 1 }
    const limited = { limit: [50] }
    const { after } = planned({
      ...clusterOf({ a: [20, 20, 20], b: [20] }, { a: limited, b: limited }),
      tenants: [tenant]
    })
    assert.deepStrictEqual(loadsOf(after), [40, 40])
  })

  it("that cannot gather still leaves a node that drains", () => {
    const tenant = { shards: [0, 1, 2, 3], nodesMax: 1 }
    const limited = { limit: [50] }
    const { after } = planned({
      ...clusterOf({ a: [20, 20], b: [20], c: [20] }, { a: { condition: "draining" }, b: limited, c: limited }),
      tenants: [tenant]
    })
    assert.deepStrictEqual(loadsOf(after), [0, 40, 40])
  })

  it("enters another node only after a move in progress has vacated one", () => {
    const { moves } = planUnlimited({
      ...clusterOf({ a: [10], b: [10], c: [] }, { a: { attributes: ["slow"] } }),
      tenants: [{ shards: [0, 1], nodesMax: 2, forbids: ["slow"] }],
      pending: [{ shard: 0, from: "a", to: "b" }],
      pins: [{ shard: 1, node: "c" }]
    })
    assert.deepStrictEqual(
      moves.map(({ shard, to, wave }) => ({ shard, to, wave })),
      [{ shard: 1, to: "c", wave: 1 }]
    )
  })

  it("follows its first shard to a new node only after that one has vacated the old node", () => {
    const { moves } = planUnlimited({
      ...clusterOf({ a: [30], b: [10], c: [] }, { a: { limit: [20] }, b: { condition: "draining" } }),
      tenants: [{ shards: [0, 1], nodesMax: 1 }]
    })
    assert.deepStrictEqual(
      moves.map(({ from, to, wave }) => ({ from, to, wave })),
      [
        { from: "a", to: "c", wave: 0 },
        { from: "b", to: "c", wave: 1 }
      ]
    )
  })

  it("that must stay together leaves a node that it forbids", () => {
    const tenant = { shards: [0, 1, 2], nodesMax: 1, forbids: ["us"] }
    const { after } = planned({
      ...clusterOf({ a: times(3, 10), b: [], c: [] }, { a: { attributes: ["us"] } }),
      tenants: [tenant]
    })
    const [home, ...others] = new Set(homesOf(after, tenant))
    assert.deepStrictEqual([home !== "a", others], [true, []])
  })

  it("that takes a shard from its pin is the cause of that move", () => {
    const { moves } = planUnlimited({
      ...clusterOf({ a: [10], b: [] }, { a: { attributes: ["us"] } }),
      tenants: [{ shards: [0], forbids: ["us"] }],
      pins: [{ shard: 0, node: "a" }]
    })
    assert.deepStrictEqual(
      moves.map(({ cause, to }) => ({ cause, to })),
      [{ cause: "tenant", to: "b" }]
    )
  })

  it("that no node suits stays where it is, and is reported", () => {
    const tenant = { shards: [0], requires: ["gpu"] }
    const { plan } = planned({ ...clusterOf({ a: [10], b: [10] }), tenants: [tenant] })
    assert.deepStrictEqual(plan.moves, [])
    assert.deepStrictEqual(plan.stranded, [{ shard: 0, node: "a" }])
  })

  it("has its way in any cluster, and the next plan has nothing to do", () => {
    for (let seed = 1; seed <= 60; seed++) {
      const random = seededRandom(seed)
      const loads: Record<string, ReadonlyArray<number>> = {}
      const nodes: Record<string, { readonly attributes: ReadonlyArray<string> }> = {}
      for (let node = 0; node < 8; node++) {
        loads[`n${node}`] = times(10 + 20 * (node % 3), 1).map(() => 1 + 9 * random())
        nodes[`n${node}`] = { attributes: node < 4 ? ["ssd"] : [] }
      }
      const tenants = [
        { shards: [0, 20, 40, 60, 80], perNodeMax: 2, requires: ["ssd"] },
        { shards: [1, 21, 41, 61, 81], nodesMax: 2 },
        { shards: [2, 22, 42, 62], perNodeMax: 1, forbids: ["ssd"] }
      ]
      const { after } = planned({
        ...clusterOf(loads, nodes),
        tenants
      })
      const [fast = [], close = [], apart = []] = tenants.map((tenant) => homesOf(after, tenant))
      const counts = [...Map.groupBy(fast, (id) => id).values()].map(({ length }) => length)
      assert.isAtMost(Math.max(...counts), 2, `seed ${seed}`)
      assert.isTrue(
        fast.every((id) => ["n0", "n1", "n2", "n3"].includes(id ?? "")),
        `seed ${seed}`
      )
      assert.isAtMost(new Set(close).size, 2, `seed ${seed}`)
      assert.strictEqual(new Set(apart).size, 4, `seed ${seed}`)
      assert.deepStrictEqual(planUnlimited(after).moves, [], `seed ${seed}`)
    }
  })

  it.each([
    [[{ shards: [9] }], "there is no shard 9"],
    [[{ shards: [0] }, { shards: [0] }], "shard 0 has two tenants"],
    [[{ shards: [0], perNodeMax: 0 }], "perNodeMax of tenant 0 is 0"],
    [[{ shards: [0], nodesMax: Number.NaN }], "nodesMax of tenant 0 is NaN"],
    [[{ shards: [0], spread: "yes" }], 'spread of tenant 0 is "yes"'],
    [[{ shards: [0], spread: true, nodesMax: 2 }], "tenant 0 has both spread and nodesMax"]
  ])("that contradicts itself is refused", (tenants, reason) => {
    assert.include(findSnapshotFault({ ...clusterOf({ a: [1, 2] }), tenants }), reason)
  })
})

describe("a tenant with spread", () => {
  const tenant = { shards: [...times(12, 0).keys()], spread: true }
  const countsIn = (snapshot: ClusterSnapshot) =>
    snapshot.nodes.map(({ id }) => homesOf(snapshot, tenant).filter((home) => home === id).length)
  const countsAfter = (snapshot: ClusterSnapshot) => countsIn(settle({ ...snapshot, tenants: [tenant] }).snapshot)

  it("does not pile up on a new node, although its shards would fill it in the fewest moves", () => {
    const cluster = clusterOf({ a: times(4, 30), b: times(4, 30), c: times(4, 30), d: [] })
    const small = ["a", "b", "c"].flatMap((id) => times(100, 4).map((load) => ({ replicas: [id], load: [load] })))
    const large = homesOf(cluster, tenant).map((id) => ({ replicas: [id], load: [30] }))
    const snapshot = makeSnapshot({ ...cluster, shards: [...large, ...small] })
    assert.isAbove(countsIn(settle(snapshot).snapshot)[3], 4)
    assert.strictEqual(countsAfter(snapshot)[3], 4)
  })

  it("leaves a node that has all of it, although the load is even", () => {
    const snapshot = clusterOf({ a: times(12, 10), b: times(12, 10), c: times(12, 10) })
    assert.strictEqual(countsAfter(snapshot)[0], 5)
  })

  it("has shares by capacity", () => {
    const snapshot = clusterOf({ a: times(12, 10), b: times(12, 10) }, { a: { capacity: [1] }, b: { capacity: [3] } })
    assert.isAtMost(countsAfter(snapshot)[0], 4)
  })

  it("exceeds a share for a repair that has no other home", () => {
    const snapshot = clusterOf({ a: times(12, 10), b: [], c: [] }, { a: { condition: "dead" }, c: { limit: [20] } })
    assert.deepStrictEqual(countsAfter(snapshot), [0, 10, 2])
  })
})

describe("of shards that relieve a node alike", () => {
  it("those with the least data move", () => {
    const snapshot = clusterOf({ a: times(20, 10), b: [] })
    const size = Float64Array.from({ length: 20 }, (_, shard) => (shard % 2 === 0 ? 1e9 : 1e6))
    const { moves } = planUnlimited({ ...snapshot, shards: { ...snapshot.shards, size } })
    assert.isAtLeast(moves.length, 9)
    assert.isTrue(moves.every(({ shard }) => shard % 2 === 1))
  })
})
