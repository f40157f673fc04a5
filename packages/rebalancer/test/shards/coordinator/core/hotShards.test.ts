import { assert, describe, it } from "vitest"

import { explainShard } from "../../../../src/shards/coordinator/core/explainShard.ts"
import { countCall, emptyMeter, levelAt, readMeter, summarize } from "../../../../src/shards/host/core/usageMeter.ts"
import { makeCluster } from "../../../support/shardCluster.ts"

/** Three hosts with twelve shards. Three shards of `a` are hot: each takes `hotCpu` of a core wherever it runs. */
const hotCluster = () => {
  const cluster = makeCluster()
  for (const node of ["a", "b", "c"]) cluster.join(node)
  cluster.pass(3000)
  const hot = [...(cluster.hosts.get("a")?.shards.keys() ?? [])].slice(0, 3)
  const meters = new Map([...cluster.hosts.keys()].map((node) => [node, emptyMeter()]))
  cluster.effects.length = 0

  const serve = (seconds: number, hotCpu = 0.3, otherCpu: Record<string, number> = {}) => {
    for (let second = 0; second < seconds; second++) {
      for (const [node, meter] of meters) {
        const owned = [...(cluster.hosts.get(node)?.shards.keys() ?? [])]
        let cpu = otherCpu[node] ?? 0
        for (const shard of owned) {
          const calls = hot.includes(shard) ? hotCpu * 1000 : 2
          for (let call = 0; call < calls; call++)
            countCall(meter, shard, shard === hot[0] && call % 10 > 0 ? "acme" : `key-${call}`, 1)
          cpu += calls / 1000
        }
        const measured = readMeter(meter, {
          cpu,
          elapsedMillis: 1000,
          owns: (shard) => owned.includes(shard)
        })
        const usage = { ...summarize(measured), level: levelAt(meter.cpu, 0.8), hasRoom: meter.cpu <= 0.8 }
        cluster.tell(node, { _tag: "Reported", report: { usage, failingCount: 0, failing: [] } })
      }
      cluster.pass(1000)
    }
  }
  return {
    cluster,
    hot,
    serve,
    moves: () => cluster.effects.filter(({ _tag }) => _tag === "Start").length,
    hotOwners: () => hot.map((shard) => [...cluster.hosts].find(([, { shards }]) => shards.has(shard))?.[0]).join("")
  }
}

describe("three hot shards on one host", () => {
  it("spread after a minute, not before; the numbers even out again, and then nothing moves", () => {
    const { cluster, hotOwners, moves, serve } = hotCluster()
    serve(59)
    assert.strictEqual(moves(), 0)
    serve(15)
    assert.sameMembers(hotOwners().split(""), ["a", "b", "c"])
    assert.deepStrictEqual(cluster.counts(), { a: 4, b: 4, c: 4 })
    serve(200)
    assert.strictEqual(moves(), 4)
  })

  it("stay while the host is not busy", () => {
    const { moves, serve } = hotCluster()
    serve(130, 0.1)
    assert.strictEqual(moves(), 0)
  })

  it("stay through bursts that are shorter than a minute", () => {
    const { moves, serve } = hotCluster()
    for (let burst = 0; burst < 3; burst++) {
      serve(50)
      serve(10, 0)
    }
    assert.strictEqual(moves(), 0)
  })

  it("never go to a host without room", () => {
    const { hotOwners, serve } = hotCluster()
    serve(200, 0.3, { c: 0.85 })
    assert.sameMembers(hotOwners().split(""), ["a", "a", "b"])
  })

  it("stay in a pause, and where they are pinned", () => {
    const { cluster, hot, hotOwners, serve } = hotCluster()
    cluster.decide({ paused: true })
    serve(70)
    assert.strictEqual(hotOwners(), "aaa")
    cluster.decide({ pins: hot.slice(0, 2).map((shard) => ({ space: "rooms", shard, node: "a" })) })
    serve(70)
    assert.match(hotOwners(), /^aa[bc]$/)
  })

  it("are explained, with the key where one is the cause", () => {
    const { cluster, hot, serve } = hotCluster()
    serve(20)
    const [oneKey, manyKeys] = hot.map((shard) =>
      explainShard(cluster.coordinator, { space: "rooms", shard }, cluster.nowMillis)?.sentences.join("\n")
    )
    assert.match(oneKey ?? "", /32 % of the load of all shards; one key, "acme", causes at least (89|90) %/)
    assert.match(manyKeys ?? "", /a has been overloaded for .*\nit has 32 % of the load of all shards$/)
  })
})
