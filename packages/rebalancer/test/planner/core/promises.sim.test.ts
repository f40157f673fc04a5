import { assert, describe, it } from "@effect/vitest"
import * as fc from "fast-check"

import { makeSnapshot, planShards } from "../../../src/index.ts"
import { anyCluster, anySettings, anyTightCluster } from "../../support/anyCluster.ts"
import { followPlans } from "../../support/followPlans.ts"

/** `COTERIE_SNAPSHOTS=100000` searches longer. */
const numRuns = Number(process.env["COTERIE_SNAPSHOTS"] ?? (process.env["COTERIE_TIER"] === "nightly" ? 2000 : 200))

describe("plans that are carried out until one is empty", () => {
  it(
    "take only possible and safe steps, end, and say what is left",
    { timeout: 1_800_000 + 20 * numRuns },
    async () => {
      await fc.assert(
        fc.property(anyCluster, anySettings, (cluster, settings) =>
          assert.isDefined(followPlans(cluster, settings).plan.rest)
        ),
        { numRuns }
      )
    }
  )

  it("end under tight limits, with one move each", { timeout: 1_800_000 + 20 * numRuns }, async () => {
    await fc.assert(
      fc.property(anyTightCluster, (cluster) => assert.isDefined(followPlans(cluster, { maxMoves: 1 }).plan.rest)),
      { numRuns: numRuns / 4 }
    )
  })

  it("empty a node one move at a time", () => {
    const { cluster } = followPlans(
      {
        dimensions: ["bytes"],
        nodes: [{ id: "a", condition: "draining" }, { id: "b" }, { id: "c" }],
        shards: [{ replicas: ["a", "b"], wanted: 2, load: [10] }]
      },
      { maxMoves: 1 }
    )
    assert.deepStrictEqual(cluster.shards[0].replicas, ["b", "c"])
  })

  it.each([1, 10])("move a replica aside for one that fits nowhere else, with maxMoves %i", (maxMoves) => {
    const nodes = ["a", "b", "c"].map((id) => ({ id, limit: [2] }))
    for (const start of [
      ["", "", ""],
      ["ab", "ba", "c"]
    ]) {
      const shards = start.map((on) => ({ replicas: on.split(""), wanted: 2, load: [1] }))
      assert.isEmpty(followPlans({ dimensions: ["replicas"], nodes, shards }, { maxMoves }).plan.stranded)
    }
  })

  it.each([1, 20])("don't fill the room that they made for a missing replica, with maxMoves %i", (maxMoves) => {
    const limits = [0, 97, 0, 0, 52, Infinity, Infinity]
    const nodes = limits.map((limit, id) => ({ id: `${id}`, limit: [limit] }))
    const loads = [19, 9, 6, 33, 40, 33, 5, 20]
    const wanted = [2, 1, 1, 3, 3, 3, 4, 2]
    const shards = "15 4 5 561 65 165 1654 56"
      .split(" ")
      .map((on, shard) => ({ replicas: on.split(""), load: [loads[shard]], wanted: wanted[shard] }))
    assert.isEmpty(followPlans({ dimensions: ["bytes"], nodes, shards }, { maxMoves }).plan.stranded)
  })

  it("retry a failed move if the other moves are of no use without it", () => {
    const loads = [1, 8, 8, 57, 16, 16, 0, 6, 19, 19, 3, 31, 47, 46]
    const sizes = [2, 0, 4, 6, 1, 5, 8, 0, 1, 6, 3, 6, 3, 5]
    const snapshot = makeSnapshot({
      dimensions: ["bytes"],
      nodes: "01234567".split("").map((id) => ({ id })),
      shards: "3024 601 16 6 573 7 1 0517 342 0 0 703 154 2"
        .split(" ")
        .map((on, shard) => ({ replicas: on.split(""), load: [loads[shard]], size: sizes[shard] }))
    })
    const settings = { maxMoves: 2, movesPerNode: 1, start: 0.02, settle: 0.01 }
    assert.isNotEmpty(planShards({ ...snapshot, movesAtOnce: 2, failed: [2] }, settings).moves)
  })

  it.each([
    ["lacks", ["c"], undefined],
    ["has on a dead node", ["c", "x", "y"], "x"]
  ])("leave the empty node to the replica that a moving shard %s", (_, replicas, from) => {
    const planBeside = (others: number) =>
      planShards(
        makeSnapshot({
          dimensions: ["replicas"],
          nodes: "abcdxy".split("").map((id) => ({ id, condition: id < "x" ? "active" : "dead" })),
          shards: [replicas, ...Array.from({ length: others }, () => ["a", "c", "d"])].map((on) => ({
            replicas: on,
            wanted: 3,
            load: [1]
          })),
          pending: [{ shard: 0, from, to: "a" }]
        })
      )
    assert.isEmpty(planBeside(1).moves)
    assert.deepStrictEqual(
      planBeside(4).moves.map(({ to }) => to),
      ["b", "b"]
    )
  })

  it.each([true, false])("don't undo the room that they made for a pin, with prefersRuns %s", (prefersRuns) => {
    const nodes = [{ id: "a", limit: [25] }, { id: "b", limit: [0] }, { id: "c" }]
    const shards = [1, 26, 15, 10, 10, 11].map((load) => ({ replicas: [load === 15 ? "a" : "c"], load: [load] }))
    const cluster = { dimensions: ["bytes"], nodes, shards, pins: [{ shard: 3, node: "a" }], prefersRuns }
    shards[0].replicas = ["a"]
    assert.isDefined(followPlans(cluster, { maxMoves: 1 }).plan.rest)
  })

  it("don't hand leadership back and forth for a repair that needs two moves", () => {
    const limits = { a: [250, 27], d: [122, 204] }
    const nodes = "abcde".split("").map((id) => ({ id, domains: [id < "d" ? "east" : "west"], limit: limits[id] }))
    const shards = [
      { replicas: ["b"], load: [10, 23], followerLoad: [7, 23] },
      { replicas: ["c", "a", "b"], load: [55, 2], followerLoad: [15, 2] },
      { replicas: ["b", "c", "e", "a"], load: [41, 34] },
      { replicas: ["e", "a", "d", "c"], load: [31, 4], followerLoad: [11, 1] },
      { replicas: ["d"], load: [15, 59] },
      { replicas: ["a", "d"], load: [34, 39], followerLoad: [27, 7] }
    ]
    const settings = { maxMoves: 1, start: 0.02, settle: 0.01 }
    assert.isDefined(followPlans({ dimensions: ["bytes", "cpu"], nodes, shards }, settings).plan.rest)
  })

  it("don't take back the room for a missing replica by a handover in a scattered tenant", () => {
    const limits = { c: [0], d: [51], e: [90], f: [17], g: [26] }
    const capacities = { a: [1], b: [1], c: [4] }
    const nodes = "abcdefg".split("").map((id) => ({ id, capacity: capacities[id], limit: limits[id] }))
    const shards = [
      { replicas: ["g", "e", "b"], load: [13], followerLoad: [14] },
      { replicas: ["a", "e", "f"], load: [37], followerLoad: [7] },
      { replicas: ["a", "b"], load: [41], wanted: 3 },
      { replicas: ["d", "c", "e"], load: [40], followerLoad: [29] }
    ]
    const tenants = [{ nodesMax: 3, shards: [0, 1, 2, 3] }]
    const { cluster } = followPlans({ dimensions: ["bytes"], nodes, shards, tenants }, { maxMoves: 1 })
    assert.lengthOf(cluster.shards[2].replicas, 3)
  })

  it("gather a tenant at one of its pins if they name more nodes than it may use", () => {
    const nodes = [{ id: "a" }, { id: "b" }, { id: "c" }]
    const shards = ["a", "b", "b", "a"].map((on) => ({ replicas: [on], load: [1] }))
    const tenants = [{ nodesMax: 1, shards: [0, 1, 2, 3] }]
    const pins = [
      { shard: 0, node: "b" },
      { shard: 2, node: "a" }
    ]
    const { cluster, plan } = followPlans({ dimensions: ["bytes"], nodes, shards, tenants, pins }, { maxMoves: 1 })
    assert.oneOf(cluster.shards.map(({ replicas }) => replicas).join(""), ["aaaa", "bbbb"])
    assert.match(JSON.stringify(plan.rest), /shard (0 is pinned to b|2 is pinned to a), which cannot take it/)
  })

  it("don't count a move as a repair if only the moves that were cut off would make it one", () => {
    const domains = ["01", "02", "11", "20", "20", "21", "22"]
    const capacities = [undefined, [2], undefined, [2], [3], [2], [2]]
    const nodes = domains.map((path, id) => ({ id: `${id}`, domains: path.split(""), capacity: capacities[id] }))
    const loads = [34, 14, 33, 42, 30, 5, 18, 31, 55, 45, 11, 35, 38]
    const sizes = [3, 7, 7, 3, 9, 9, 7, 6, 6, 0, 9, 8, 9]
    const shards = "2 23 4 3 6 0 5142 3 0 1046 3 405 516"
      .split(" ")
      .map((on, shard) => ({ replicas: on.split(""), load: [loads[shard]], size: sizes[shard] }))
    const tenants = [
      { perNodeMax: 2, nodesMax: 4, shards: [0, 1, 4, 10, 12] },
      { perNodeMax: 3, shards: [2, 5, 6, 7, 9] }
    ]
    const cluster = { dimensions: ["bytes"], nodes, shards, tenants, resting: [2], amounts: ["bytes"] }
    assert.isDefined(followPlans(cluster, { maxMoves: 1, seed: 275, start: 0.3, settle: 0.1 }).plan.rest)
  })

  it("don't scatter a tenant by a part of a repair that happens to improve the balance", () => {
    const limits = [
      [152, 151],
      [152, 121],
      [113, 161],
      [124, 134]
    ]
    const nodes = limits.map((limit, id) => ({ id: `${id}`, limit }))
    const bytes = [4, 5, 28, 10, 39, 15, 38, 51, 48, 28, 9, 9, 46, 52]
    const cpu = [28, 2, 48, 25, 59, 11, 7, 36, 53, 7, 31, 7, 27, 22]
    const shards = "33230232113230".split("").map((on, shard) => ({ replicas: [on], load: [bytes[shard], cpu[shard]] }))
    const tenants = [{ nodesMax: 1, shards: [1, 3, 6, 8, 10, 12] }]
    const cluster = { dimensions: ["bytes", "cpu"], nodes, shards, tenants, resting: [9], prefersRuns: true }
    assert.isDefined(followPlans(cluster, { maxMoves: 1 }).plan.rest)
  })

  it("don't make room for one chain of moves, and then take it back for another", () => {
    const limits = [95, 76, 75, 82, 86]
    const nodes = "12102".split("").map((zone, id) => ({ id: `${id}`, domains: [zone], limit: [limits[id]] }))
    const loads = [1, 27, 51, 41, 34, 48, 35, 44, 40, 57, 8, 2]
    const shards = "234040213133".split("").map((on, shard) => ({ replicas: [on], load: [loads[shard]] }))
    const cluster = { dimensions: ["bytes"], nodes, shards, amounts: ["bytes"] }
    assert.isDefined(followPlans(cluster, { maxMoves: 1 }).plan.rest)
  })

  it("give a slot an owner before an empty node takes its share of runs", () => {
    const nodes = [
      { id: "a", limit: [100] },
      { id: "b", limit: [100] },
      { id: "new", limit: [70] }
    ]
    const owned = Array.from({ length: 20 }, (_, slot) => ({ replicas: [slot < 10 ? "a" : "b"], load: [9] }))
    const shards = [...owned, { replicas: [], load: [60] }]
    assert.isEmpty(followPlans({ dimensions: ["bytes"], nodes, shards, prefersRuns: true }).plan.stranded)
  })

  it("balance one move at a time", () => {
    const shards = [9, 8, 7, 6, 5, 4, 3, 2, 1].map((load) => ({ replicas: ["a"], load: [load] }))
    const nodes = [{ id: "a" }, { id: "b" }, { id: "c" }]
    assert.strictEqual(
      followPlans({ dimensions: ["bytes"], nodes, shards }, { maxMoves: 1 }).plan.rest._tag,
      "balanced"
    )
  })

  it("don't hand leadership back and forth for a node that stays over its limit", () => {
    const shards = [
      [19, "adc"],
      [23, "bad"],
      [56, "acb"],
      [11, "cadb"],
      [6, "cd"]
    ] as const
    const { plan } = followPlans(
      {
        dimensions: ["bytes"],
        nodes: [{ id: "a" }, { id: "b", limit: [23] }, { id: "c", limit: [236] }, { id: "d" }],
        shards: shards.map(([load, on]) => ({ replicas: on.split(""), load: [load] }))
      },
      { maxMoves: 2, seed: 76 }
    )
    assert.strictEqual(plan.rest._tag, "nothingToMove")
  })
})
