/** Small clusters in which two options meet. `npm run bench -- judge` draws many more. */
import { assert, describe, it } from "@effect/vitest"

import { makeSnapshot, planShards } from "../../../src/index.ts"
import { followPlans } from "../../support/followPlans.ts"

/** One list of loads for each node: n0, n1 and so on. */
const clusterWith = (loads, node = (_index) => ({})) => ({
  dimensions: ["load"],
  nodes: loads.map((_, index) => ({ id: `n${index}`, ...node(index) })),
  shards: loads.flatMap((own, index) => own.map((load) => ({ replicas: [`n${index}`], load: [load] })))
})

const loadsIn = ({ nodes, shards }) =>
  nodes.map(({ id }) => shards.reduce((sum, { load, replicas }) => sum + (replicas[0] === id ? load[0] : 0), 0))

const firstThreeNodes = ({ cluster }) => cluster.shards.slice(0, 3).map(({ replicas }) => replicas[0])

const limit = () => ({ limit: [100] })

const ones = (count) => Array.from({ length: count }, () => 1)

describe("balancing", () => {
  it("evens out the nodes that a tenant is bound to, although all of them are hot", () => {
    const start = clusterWith([130, 130, 40, 10, 10, 10, 10].map(ones), (index) => ({
      attributes: index < 3 ? ["us"] : []
    }))
    const tenants = [{ shards: [...ones(300).keys()], requires: ["us"] }]
    assert.isAtMost(Math.max(...loadsIn(followPlans({ ...start, tenants }, { maxMoves: 30 }).cluster)), 105)
  })

  it("moves a shard that fills a small node to a large one", () => {
    const start = clusterWith([[60], ones(80), ones(20)], (index) => ({ capacity: [index === 1 ? 2 : 1] }))
    assert.deepStrictEqual(followPlans(start, { maxMoves: 30 }).cluster.shards[0].replicas, ["n1"])
  })

  it.each([[[]], [["a", "b"]]])("copies no large shard for a small gain, beside a tiny shard on %j", (replicas) => {
    const shards = [
      { replicas: ["a"], load: [3000], size: 3000 },
      { replicas: ["a"], load: [3000], size: 3000 },
      { replicas: ["b"], load: [2800], size: 2800 },
      { replicas, load: [1], size: 1 }
    ]
    const { moves } = planShards(makeSnapshot({ dimensions: ["load"], nodes: [{ id: "a" }, { id: "b" }], shards }))
    assert.isEmpty(moves.filter(({ shard }) => shard < 3))
  })
})

describe.each([1, 10])("with maxMoves %i, small shards give way", (maxMoves) => {
  const crowded = [ones(8).map(() => 10), [80], [80], [80]]

  it("to a shard of a node that is over its limit", () => {
    const { cluster } = followPlans(clusterWith([[60, 70], ...crowded], limit), { maxMoves })
    assert.isAtMost(Math.max(...loadsIn(cluster)), 100)
  })

  it("to a shard of a draining node", () => {
    const start = clusterWith([[70], ...crowded], (index) => (index === 0 ? { condition: "draining" } : limit()))
    assert.strictEqual(loadsIn(followPlans(start, { maxMoves }).cluster)[0], 0)
  })

  it("to a pinned shard", () => {
    const start = { ...clusterWith([[70], ...crowded], limit), pins: [{ shard: 0, node: "n1" }] }
    assert.deepStrictEqual(followPlans(start, { maxMoves }).cluster.shards[0].replicas, ["n1"])
  })

  it("to a shard whose tenant needs their node", () => {
    const start = clusterWith([[70], ...crowded], (index) => ({ ...limit(), attributes: index === 1 ? ["ssd"] : [] }))
    const { cluster } = followPlans({ ...start, tenants: [{ shards: [0], requires: ["ssd"] }] }, { maxMoves })
    assert.deepStrictEqual(cluster.shards[0].replicas, ["n1"])
  })
})

const draining = (index) => (index === 0 ? { condition: "draining" } : { limit: [1000] })
const filled = (nodes, count, load) => ones(nodes).map(() => ones(count).map(() => load))

describe("a drain makes room", () => {
  it("beside shards that fit nowhere", () => {
    const { cluster } = followPlans(clusterWith([[25, 900, 900, 900], ...filled(12, 98, 10)], draining), {
      maxMoves: 99
    })
    assert.strictEqual(loadsIn(cluster)[0], 2700)
  })

  it("among hundreds of small shards", () => {
    const { cluster } = followPlans(clusterWith([[600], ...filled(3, 700, 1)], draining), { maxMoves: 500 })
    assert.strictEqual(loadsIn(cluster)[0], 0)
  })

  it("among the shards of a tenant with nodesMax", () => {
    const tenants = [{ shards: [...ones(25).keys()].slice(1), nodesMax: 3 }]
    const { cluster } = followPlans({ ...clusterWith([[250], ...filled(3, 8, 100)], draining), tenants })
    assert.strictEqual(loadsIn(cluster)[0], 0)
  })
})

describe("a pin", () => {
  it("is followed although a follower is in its failure domain", () => {
    const { cluster } = followPlans({
      dimensions: ["load"],
      nodes: ["a1", "b1", "b2"].map((id) => ({ id, domains: [id[0]] })),
      shards: [{ replicas: ["a1", "b1"], load: [1] }],
      pins: [{ shard: 0, node: "b2" }]
    })
    assert.deepStrictEqual(cluster.shards[0].replicas, ["b2", "a1"])
  })

  it("takes a tenant along that stays together", () => {
    const { cluster } = followPlans({
      ...clusterWith([[1, 1, 1], []]),
      tenants: [{ shards: [0, 1, 2], nodesMax: 1 }],
      pins: [{ shard: 0, node: "n1" }]
    })
    assert.deepStrictEqual(loadsIn(cluster), [0, 3])
  })
})

describe("a scattered tenant that stays on one node", () => {
  const tenants = [{ shards: [0, 1, 2], nodesMax: 1 }]

  it.each([
    ["limit", (index) => ({ limit: [index === 2 ? 200 : 100] })],
    ["fair share", (index) => ({ capacity: [index === 2 ? 10 : 1] })]
  ])("gathers on the node whose %s holds all of it, without spreading further on the way", (_, node) => {
    const cluster = clusterWith([[40, 40], [40], [40]], node)
    assert.deepStrictEqual(firstThreeNodes(followPlans({ ...cluster, tenants }, { maxMoves: 1 })), ["n2", "n2", "n2"])
    assert.strictEqual(planShards(makeSnapshot({ ...cluster, tenants })).moves[0].shard, 2)
  })

  it("avoids a node that a penalty forbids for one of its shards", () => {
    const settings = { penaltyOf: ({ to }) => (to === "n0" ? Infinity : 0) }
    const cluster = { ...clusterWith([[1, 1], [1]]), tenants }
    assert.deepStrictEqual(firstThreeNodes(followPlans(cluster, settings)), ["n1", "n1", "n1"])
  })
})

describe("a node over its limit", () => {
  it("hands leadership over if no replica can move", () => {
    const { cluster } = followPlans({
      dimensions: ["load"],
      nodes: [{ id: "a", limit: [15] }, { id: "b" }],
      shards: [
        ["a", "b"],
        ["a", "b"],
        ["b", "a"],
        ["b", "a"]
      ].map((replicas) => ({ replicas, load: [10], followerLoad: [1] }))
    })
    assert.deepStrictEqual(loadsIn(cluster), [10, 30])
  })

  it("finds the only node with room among 200, behind many shards that fit nowhere", () => {
    // n1 is above its fair share, so samples of the roomy nodes never hold it.
    const start = clusterWith([[...ones(900), 2], [500], ...ones(198).map(() => [1])], (index) => ({
      limit: [[901, 502][index] ?? 1],
      attributes: index === 1 ? [] : ["ssd"]
    }))
    const tenants = [
      { shards: [...start.shards.keys()].filter((shard) => start.shards[shard].load[0] === 1), requires: ["ssd"] }
    ]
    assert.strictEqual(loadsIn(followPlans({ ...start, tenants }).cluster)[0], 900)
  })

  it("is named beside a shard that is too large for any node", () => {
    const { rest } = followPlans(
      clusterWith([[300], [20], [20]], (index) => ({ limit: [index === 0 ? 300 : 10] }))
    ).plan
    assert.match(rest.detail, /shard 0 alone .*; n1, n2 are over their limits/)
  })

  it("blames no shard that would fit into a fair share", () => {
    const { hot } = followPlans(clusterWith([[60, 70], [80], [80]], () => ({ limit: [110] }))).plan
    assert.deepStrictEqual(
      hot.map(({ reason }) => reason._tag),
      ["noBetterHome"]
    )
  })
})
