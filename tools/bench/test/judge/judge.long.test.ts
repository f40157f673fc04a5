import { readFileSync } from "node:fs"

import * as planner from "@coterie/rebalancer"
import { seededRandom } from "@coterie/tools-wan/hub/seededRandom"
import { assert, describe, it } from "vitest"

import { judge } from "../../src/judge/judge.ts"
import { judgeLargeClusters } from "../../src/judge/largeClusters.ts"
import { leastCopied } from "../../src/judge/movedLoad.ts"

/** The planner, with each snapshot or plan changed. */
const spoiled = ({ input = (snapshot) => snapshot, output = (plan) => plan }) => ({
  ...planner,
  planShards: (snapshot, settings) => output(planner.planShards(input(snapshot), settings))
})

const inOneWave = (plan) => ({ ...plan, moves: plan.moves.map((move) => Object.assign({}, move, { wave: 0 })) })

/** To keep a cluster that the benchmark has found, add a line with a name and the fields of `randomCluster(seed)`. */
const cases = readFileSync(new URL("testdata/clusters.jsonl", import.meta.url), "utf8")
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line))

const named = (name: string) => cases.find((one) => one.name === name)
const all = (prefix: string) => cases.filter(({ name }) => name.startsWith(prefix))

describe("the planner", () => {
  it.each(all("solved"))("keeps the manual's word, and is not beaten by the solver: $name", (given) => {
    const { findings, judged, miss } = judge(planner, given)
    assert.deepStrictEqual({ findings, miss }, { findings: [], miss: undefined })
    assert.notStrictEqual(judged, "nothing")
  })

  it.each(all("tenant cannot gather"))("repairs around a tenant that cannot gather: $name", (given) => {
    assert.isEmpty(judge(planner, given).findings)
  })

  it.each(all("pinned shard moves elsewhere"))("gives the true cause of each move: $name", (given) => {
    assert.isEmpty(judge(planner, given).findings)
  })

  it("says that a hot node's shards stay because they are waiting for a repair", () => {
    let last
    const { findings } = judge(spoiled({ output: (plan) => (last = plan) }), named("hot node awaits repair 1"))
    assert.isEmpty(findings)
    assert.match(last.hot.map(planner.sayHotNode).join(), /waiting for a repair/)
  })

  it.each(all("tenant enters after leaving"))(
    "lets a tenant enter a node only after it has left one: $name",
    (given) => {
      assert.isEmpty(judge(planner, given).findings)
    }
  )

  it("moves at most a tenth more load than the solver, in clusters that only need balancing", () => {
    const random = seededRandom(1)
    const nodes = Array.from({ length: 6 }, (_, node) => ({ id: `n${node}`, condition: "active" }))
    const drawShard = () => ({
      replicas: [`n${Math.floor(6 * random() ** 1.5)}`],
      load: [1 + Math.floor(99 * random())]
    })
    let moved = 0
    let least = 0
    for (let round = 0; round < 12; round++) {
      const cluster = {
        dimensions: ["cpu"],
        nodes,
        shards: Array.from({ length: 30 }, drawShard),
        pins: [],
        tenants: []
      }
      const { copied, end } = judge(planner, { cluster, movesPerNode: 256 })
      moved += copied.load
      least += leastCopied(cluster, end).load
    }
    assert.isAtMost(moved, 1.1 * least)
  })

  it("moves at most a fifth more load than the solver, in clusters whose hot node needs several steps", () => {
    let moved = 0
    let least = 0
    for (const given of all("moves little")) {
      const { copied, end, findings } = judge(planner, given)
      assert.isEmpty(findings)
      moved += copied.load
      least += leastCopied(given.cluster, end).load
    }
    assert.isAtMost(moved / least, 1.2)
  })

  it("moves at most a tenth more load than a lower bound, with 100,000 replicas", () => {
    assert.isEmpty(judgeLargeClusters(planner).filter(({ ratio }) => ratio > 1.1))
  })

  it.each(all("one step cools"))("leaves no node hot that one step would cool: $name", (given) => {
    assert.isEmpty(judge(planner, given).findings)
  })
})

describe("the judge", () => {
  it("counts the load of every plan, and finds the least that gives the same fullest node", () => {
    const nodes = ["a", "b"].map((id) => ({ id, condition: "active" }))
    const loads = { a: [50, 30, 40], b: [20, 40] }
    const shards = Object.entries(loads).flatMap(([id, own]) => own.map((load) => ({ replicas: [id], load: [load] })))
    const cluster = { dimensions: ["cpu"], nodes, shards, pins: [], tenants: [] }
    // Without the 30, it takes the 50 to go and the 20 to come back.
    const wasteful = spoiled({ input: (snapshot) => ({ ...snapshot, resting: [1] }) })
    const { copied, end } = judge(wasteful, { cluster, movesPerNode: 256 })
    assert.deepStrictEqual(copied, { replicas: 2, load: 70 })
    assert.deepStrictEqual(leastCopied(cluster, end), { replicas: 1, load: 30 })
  })

  it("reports a planner that does not balance", () => {
    const { findings, miss } = judge(
      spoiled({ input: (snapshot) => ({ ...snapshot, without: ["balancing"] }) }),
      named("solved 14")
    )
    assert.isDefined(miss)
    assert.match(findings.join(), /one step would cool it/)
  })

  it("reports a planner that does not see pins", () => {
    const { findings, miss } = judge(spoiled({ input: (snapshot) => ({ ...snapshot, pins: [] }) }), named("solved 6"))
    assert.strictEqual(miss, "stays broken: pin")
    assert.include(findings, "rest is balanced")
  })

  it("reports moves that run together although one needs the other's room", () => {
    assert.include(
      judge(spoiled({ output: inOneWave }), named("solved 9")).findings,
      "a wave takes a node over its limit while it runs"
    )
  })
})
