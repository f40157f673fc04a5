import { assert, describe, it } from "vitest"

import { recordText } from "../../../../src/shards/coordinator/core/hostRecord.ts"
import { makeCluster } from "../../../support/shardCluster.ts"

/** Three hosts that have had their shards for a while. A host's proof has its node's name. */
const start = () => {
  const cluster = makeCluster()
  for (const node of "abc") cluster.join(node, { run: `run-${node}`, proof: node })
  cluster.pass(4000)
  return cluster
}
const died = (proof, wasSettled = true) => ({
  _tag: "Ended",
  ended: { deaths: [{ proof, isBeforeStart: false, wasSettled }], stopped: [] }
})
const total = (cluster) => Object.values(cluster.counts()).reduce((sum, count) => sum + count)

it("a host gets no shard until the record that names it is stored", () => {
  const cluster = start()
  cluster.store.isDown = true
  cluster.join("d", { run: "run-d" })
  cluster.pass(3000)
  assert.strictEqual(cluster.counts()["d"], 0)
  assert.strictEqual(total(cluster), 12)
  cluster.store.isDown = false
  cluster.coordinate({ _tag: "Recorded" })
  cluster.pass(500)
  assert.strictEqual(cluster.counts()["d"], 3)
})

it("a host leaves the record once it has drained, and a caller never enters it", () => {
  const cluster = start()
  cluster.join("front", { run: "run-front", capacity: 0 })
  cluster.tell("b", { _tag: "Drain", draining: true })
  cluster.pass(1000)
  assert.strictEqual(cluster.store.hosts, "a=run-a c=run-c")
})

describe("a new coordinator", () => {
  it("gives out the unreported shards once all hosts are accounted for", () => {
    const cluster = start()
    cluster.crash("a")
    cluster.replaceCoordinator(2, cluster.store.hosts)
    cluster.pass(1000)
    assert.strictEqual(total(cluster), 8)
    cluster.coordinate(died("a"))
    cluster.pass(100)
    assert.strictEqual(total(cluster), 12)
  })

  it("passes on the hosts that it has not accounted for, until their leases have expired", () => {
    const cluster = start()
    cluster.crash("a")
    cluster.replaceCoordinator(2, cluster.store.hosts)
    cluster.pass(7000)
    assert.include(cluster.store.hosts, "run-a")
    cluster.pass(1000)
    assert.strictEqual(cluster.store.hosts, "b=run-b c=run-c")
  })

  it.each([
    ["is unknown", undefined],
    ["cannot be read", "a:run-a"],
    ["lacks a host that reports shards", "a=run-a c=run-c"]
  ])("waits if the record %s", (_, hosts) => {
    const cluster = start()
    cluster.crash("a")
    cluster.replaceCoordinator(2, hosts)
    cluster.pass(100)
    cluster.coordinate(died("a"))
    cluster.pass(7000)
    assert.strictEqual(total(cluster), 8)
    assert.isUndefined(recordText(cluster.coordinator, cluster.nowMillis))
    cluster.pass(1000)
    assert.strictEqual(total(cluster), 12)
  })

  it("waits for the longer earlier lease of a host that has reported and then falls silent", () => {
    const cluster = start()
    cluster.replaceCoordinator(2, cluster.store.hosts, 30_000)
    cluster.pass(100)
    cluster.crash("a")
    cluster.pass(29_000)
    assert.strictEqual(total(cluster), 8)
  })
})

it("a late renewal of a dead host gets no response", () => {
  const cluster = start()
  const { renewal } = cluster.effects.findLast(({ _tag, node }) => _tag === "Renew" && node === "a")
  cluster.crash("a")
  cluster.coordinate(died("a"))
  assert.isUndefined(cluster.coordinate({ _tag: "Renewed", from: "a", renewal }))
})
