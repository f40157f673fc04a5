import { assert, describe, it } from "vitest"

import { planShards } from "../../../../src/planner/core/planShards.ts"
import { makeSteadyPlanner } from "../../../../src/planner/core/steadyPlanner.ts"
import { mayResign, stepCoordinator } from "../../../../src/shards/coordinator/core/coordinator.ts"
import { describeKind, listShards } from "../../../../src/shards/coordinator/core/describeKind.ts"
import { explainShard } from "../../../../src/shards/coordinator/core/explainShard.ts"
import { ownerOf } from "../../../../src/shards/core/ownerTable.ts"
import { stepHost } from "../../../../src/shards/host/core/host.ts"
import { leaseLeftMillis } from "../../../../src/shards/host/core/leaseShards.ts"
import { seededRandom } from "../../../support/seededNoise.ts"
import { makeCluster } from "../../../support/shardCluster.ts"

const clusterOf = (nodes: ReadonlyArray<string>, settings = {}) => {
  const cluster = makeCluster(settings)
  for (const node of nodes) cluster.join(node)
  cluster.pass(3000)
  return cluster
}

const millisToRecover = (settings) => {
  const cluster = clusterOf(["a", "b", "c"], settings)
  cluster.crash("c")
  cluster.replaceCoordinator(2)
  let millis = 0
  for (; cluster.counts().a + cluster.counts().b < 12 && millis < 60_000; millis += 100) cluster.pass(100)
  return millis
}

describe("placement", () => {
  it("waits for hosts before the first shard is given out, and spreads shards evenly", () => {
    const cluster = makeCluster()
    cluster.join("a")
    cluster.pass(1500)
    assert.deepStrictEqual(cluster.counts(), { a: 0 })
    cluster.join("b")
    cluster.join("c")
    cluster.pass(1500)
    assert.deepStrictEqual(cluster.counts(), { a: 4, b: 4, c: 4 })
  })

  it("begins as soon as the expected number of hosts is there", () => {
    const cluster = makeCluster({ expect: 2 })
    cluster.join("a")
    cluster.pass(5000)
    assert.deepStrictEqual(cluster.counts(), { a: 0 })
    cluster.join("b")
    cluster.pass(100)
    assert.deepStrictEqual(cluster.counts(), { a: 6, b: 6 })
  })

  it("does not wait for the expected number of hosts again after the coordinator has died", () => {
    assert.strictEqual(millisToRecover({ expect: 3 }), millisToRecover({}))
    assert.isBelow(millisToRecover({ expect: 3 }), 10_000)
  })

  it("gives a host that joins its share, and moves no shard between the others", () => {
    const cluster = clusterOf(["a", "b", "c"])
    cluster.effects.length = 0
    cluster.join("d")
    cluster.pass(2000)
    assert.deepStrictEqual(cluster.counts(), { a: 3, b: 3, c: 3, d: 3 })
    const started = cluster.effects.filter(({ _tag }) => _tag === "Start")
    assert.deepStrictEqual([...new Set(started.map(({ node }) => node))], ["d"])
  })

  it("goes on while a planner with a memory lets shards rest that have just moved", () => {
    const cluster = makeCluster({ shards: 60 }, makeSteadyPlanner())
    for (const node of ["a", "b"]) cluster.join(node)
    cluster.pass(5000)
    assert.deepStrictEqual(cluster.counts(), { a: 30, b: 30 })
    cluster.join("c")
    cluster.pass(20_000)
    for (const count of Object.values(cluster.counts())) assert.isAtLeast(count, 18)
  })

  it("gives more to a host with more capacity, and nothing to one without", () => {
    const cluster = makeCluster()
    cluster.join("a", { capacity: 2 })
    cluster.join("b")
    cluster.join("client", { capacity: 0 })
    cluster.pass(3000)
    assert.deepStrictEqual(cluster.counts(), { a: 8, b: 4, client: 0 })
  })

  it("moves no more shards at once than it may", () => {
    const cluster = clusterOf(["a", "b"], { shards: 40, movesAtOnce: 3 })
    cluster.held.add("a")
    cluster.decide({ drained: ["a"] })
    cluster.pass(1000)
    assert.strictEqual(cluster.effects.filter(({ _tag }) => _tag === "Stop").length, 3)
  })

  it("evens nothing out in a pause, and still empties a node that is drained", () => {
    const cluster = clusterOf(["a", "b"])
    cluster.decide({ paused: true })
    cluster.join("c")
    cluster.pass(5000)
    assert.deepStrictEqual(cluster.counts(), { a: 6, b: 6, c: 0 })
    cluster.decide({ paused: true, drained: ["a"] })
    cluster.pass(5000)
    assert.strictEqual(cluster.counts()["a"], 0)
    cluster.decide({})
    cluster.pass(5000)
    assert.deepStrictEqual(cluster.counts(), { a: 4, b: 4, c: 4 })
  })

  it("leaves a shard alone until its earlier work has ended on the host that should get it", () => {
    const cluster = clusterOf(["a"], { shards: 1 })
    const pinTo = (node) => cluster.decide({ pins: [{ space: "rooms", shard: 0, node }] })
    const stops = () => cluster.effects.filter(({ _tag }) => _tag === "Stop")
    cluster.join("b")
    cluster.held.add("a")
    pinTo("b")
    cluster.pass(15_000)
    pinTo("a")
    cluster.pass(3000)
    assert.lengthOf(stops(), 1)

    cluster.tell("a", { ...stops()[0], _tag: "WorkEnded" })
    cluster.pass(3000)
    assert.deepStrictEqual(cluster.counts(), { a: 1, b: 0 })
  })

  it("follows pins and measured loads", () => {
    const cluster = clusterOf(["a", "b"], { shards: 6 })
    cluster.decide({ pins: [{ space: "rooms", shard: 0, node: "b" }] })
    cluster.pass(1000)
    assert.isTrue(cluster.hosts.get("b")?.shards.has(0))

    const [heavy = 0] = cluster.hosts.get("a")?.shards.keys() ?? []
    const amounts = [0, 1, 2, 3, 4, 5].flatMap((shard) => [shard, shard === heavy ? 5 : 1])
    cluster.tell("a", { _tag: "Measured", loads: { dimensions: ["cpu"], amounts } })
    cluster.pass(12_000)
    assert.deepStrictEqual(cluster.counts(), { a: 1, b: 5 })
  })

  it("follows a real change of loads that are half noise, and moves nothing for the noise", () => {
    const cluster = makeCluster({ shards: 64 }, makeSteadyPlanner({ maxMoves: Infinity, rest: 0 }))
    for (const node of ["a", "b"]) cluster.join(node)
    cluster.pass(5000)
    const random = seededRandom(3)
    const busy = new Set<number>()
    const passMinute = () => {
      const before = cluster.effects.length
      for (let times = 0; times < 12; times++) {
        for (const [node, { shards }] of cluster.hosts) {
          const amounts = [...shards.keys()].flatMap((shard) => [shard, (busy.has(shard) ? 5 : 1) * (0.5 + random())])
          cluster.tell(node, { _tag: "Measured", loads: { dimensions: ["cpu"], amounts } })
        }
        cluster.pass(5000)
      }
      return cluster.effects.slice(before).filter(({ _tag }) => _tag === "Start").length
    }
    assert.deepStrictEqual([passMinute(), passMinute(), passMinute()], [0, 0, 0])
    for (const shard of [...(cluster.hosts.get("a")?.shards.keys() ?? [])].slice(0, 8)) busy.add(shard)
    assert.isAbove(passMinute() + passMinute(), 0)
  })
})

describe("the coordinator", () => {
  it("refuses a host with another number of shards, and says which", () => {
    const cluster = clusterOf(["a"])
    cluster.join("b", { space: { name: "rooms", shards: 13 } })
    cluster.pass(3000)
    const refusals = cluster.effects.filter((effect) => effect._tag === "Refused")
    assert.deepStrictEqual(refusals, [
      { _tag: "Refused", node: "b", reason: { _tag: "OtherCount", shards: 13, expected: 12 } }
    ])
    // A new coordinator may hear of the wrong number first.
    cluster.replaceCoordinator(2)
    cluster.tell("b", { _tag: "Refresh" })
    cluster.pass(9000)
    assert.deepStrictEqual(cluster.counts(), { a: 12, b: 0 })
  })

  it("keeps the first number of shards when two new hosts disagree", () => {
    const cluster = clusterOf([])
    cluster.join("a")
    cluster.join("b", { space: { name: "rooms", shards: 13 } })
    cluster.pass(20_000)
    assert.deepStrictEqual(cluster.counts(), { a: 12, b: 0 })
  })

  it("is replaced without an interruption, and its successor knows every owner", () => {
    const cluster = clusterOf(["a", "b"])
    const before = cluster.counts()
    cluster.effects.length = 0
    cluster.replaceCoordinator(2)
    cluster.pass(20_000)
    assert.deepStrictEqual(cluster.counts(), before)
    assert.isEmpty(cluster.effects.filter(({ _tag }) => _tag === "Start" || _tag === "Stop"))
    assert.isTrue(mayResign(cluster.coordinator))
  })

  it("extends the leases of shards that are still to be reported, but not beyond the time when it may give them away", () => {
    const cluster = makeCluster({ shards: 10_000, expect: 1 })
    cluster.join("a")
    cluster.pass(100)
    const host = cluster.hosts.get("a")
    const leaseEnds = () => [...host.shards.values()].map(({ leasedUntilMillis }) => leasedUntilMillis)
    cluster.tell("a", { _tag: "LeaderKnown", node: undefined })
    // The report takes 13 renewals, a millisecond apart.
    cluster.pass(Math.floor(Math.min(...leaseEnds())) - cluster.nowMillis - 3)
    cluster.replaceCoordinator(2)
    cluster.pass(8)
    const unreported = [...host.shards.values()].filter(({ isReported }) => !isReported)
    assert.isNotEmpty(unreported)
    const lastEnd = Math.max(...unreported.map(({ leasedUntilMillis }) => leasedUntilMillis))
    assert.isBelow(lastEnd, cluster.coordinator.unreportedAreFreeAtMillis)
    cluster.pass(100)
    assert.deepStrictEqual(cluster.counts(), { a: 10_000 })
    assert.isFalse(cluster.effects.some(({ _tag }) => _tag === "Stop"))
  })

  it.each([
    ["arrives at once", { delayMillis: 0, isDeposed: false, isExtended: true }],
    ["arrives after its sender was deposed", { delayMillis: 1500, isDeposed: true, isExtended: true }],
    ["arrives after the old lease has ended", { delayMillis: 2200, isDeposed: false, isExtended: false }]
  ])("gives no shard two owners if an extension %s, and the host is then cut off", (_, happens) => {
    const cluster = makeCluster({ shards: 2000, expect: 1 })
    cluster.join("a")
    cluster.pass(100)
    const host = cluster.hosts.get("a")
    const { token } = host.shards.get(0)
    const leftMillis = () => leaseLeftMillis(host, { shard: 0, token, nowMillis: cluster.nowMillis })
    // From here on, the test carries this host's messages.
    cluster.crash("a")
    cluster.join("b")
    cluster.replaceCoordinator(2)
    cluster.pass(5000)
    const [{ renewal }] = stepHost(host, { _tag: "Tick" }, cluster.nowMillis)
    const answer = cluster.coordinate({ _tag: "Renewed", from: "a", renewal })
    if (happens.isDeposed) cluster.replaceCoordinator(3)
    cluster.pass(happens.delayMillis)
    const before = leftMillis()
    stepHost(host, { _tag: "Answered", answer }, cluster.nowMillis)
    assert.strictEqual(leftMillis() > before, happens.isExtended)
    while (cluster.counts().b === 0 && cluster.nowMillis < 20_000) cluster.pass(10)
    assert.isAbove(cluster.counts().b, 0)
    assert.strictEqual(leftMillis(), 0)
  })

  it("gives shards to a host that it had forgotten, also when an old renewal of that host comes first", () => {
    const cluster = clusterOf(["a", "b"])
    const late = cluster.effects.find((effect) => effect._tag === "Renew" && effect.node === "b")
    const host = cluster.hosts.get("b")
    if (late?._tag !== "Renew" || host === undefined) throw new Error("b has not renewed")
    // Each move raises the version of its listing.
    for (const drained of [["b"], []]) {
      cluster.decide({ drained })
      cluster.pass(2000)
    }
    cluster.crash("b")
    cluster.pass(10_000)
    cluster.coordinate({ _tag: "Renewed", from: "b", renewal: late.renewal })
    cluster.hosts.set("b", host)
    cluster.pass(5000)
    assert.deepStrictEqual(cluster.counts(), { a: 6, b: 6 })
  })

  it("tells processes that all stop at once that nobody is left, and can stop with them", () => {
    const cluster = clusterOf(["a", "b", "c"])
    // It has not waited for further hosts yet.
    cluster.replaceCoordinator(2)
    cluster.pass(10)
    for (const node of cluster.hosts.keys()) cluster.tell(node, { _tag: "Drain", draining: true })
    cluster.pass(10)
    assert.deepStrictEqual(
      [...cluster.hosts.values()].map(({ hasOthers }) => hasOthers),
      [false, false, false]
    )
    for (const node of cluster.hosts.keys()) cluster.tell(node, { _tag: "Leave" })
    cluster.pass(10)
    assert.deepStrictEqual(cluster.counts(), { a: 0, b: 0, c: 0 })
    assert.isTrue(mayResign(cluster.coordinator))
  })

  it("may resign only when a client knows the new owners, and does not wait for the client's next renewal", () => {
    const cluster = makeCluster()
    for (const node of ["a", "b"]) cluster.join(node)
    cluster.join("client", { capacity: 0 })
    cluster.pass(5500)
    cluster.tell("a", { _tag: "Drain", draining: true })
    for (let millis = 0; millis < 100 && !(cluster.counts()["b"] === 12 && mayResign(cluster.coordinator)); millis++)
      cluster.pass(1)
    assert.isTrue(mayResign(cluster.coordinator))
    for (let shard = 0; shard < 12; shard++)
      assert.strictEqual(ownerOf(cluster.hosts.get("client").owners, shard)?.node, "b")
  })

  it("does not take a client's renewal of other shards to mean that it knows the new owners of these", () => {
    const cluster = makeCluster()
    for (const node of ["a", "b"]) cluster.join(node)
    cluster.join("client", { capacity: 0 })
    cluster.pass(5500)
    // From now on it renews only the users.
    cluster.join("client", { capacity: 0, space: { name: "users", shards: 1 } })
    cluster.tell("a", { _tag: "Drain", draining: true })
    cluster.pass(100)
    cluster.tell("client", { _tag: "Refresh" })
    cluster.pass(2)
    assert.strictEqual(cluster.counts()["b"], 12)
    assert.isFalse(mayResign(cluster.coordinator))
    cluster.pass(3000)
    assert.isTrue(mayResign(cluster.coordinator))
  })

  it("tells everybody who owns what, clients too", () => {
    const cluster = makeCluster()
    for (const node of ["a", "b"]) cluster.join(node)
    cluster.join("client", { capacity: 0 })
    cluster.pass(5000)
    const client = cluster.hosts.get("client")
    if (client === undefined) throw new Error("no client")
    for (const node of ["a", "b"])
      for (const [shard, { token }] of cluster.hosts.get(node)?.shards ?? [])
        assert.deepStrictEqual(ownerOf(client.owners, shard), { node, token })
    assert.isTrue(client.isSettled)
    assert.isUndefined(ownerOf(client.owners, 12))
  })

  it("keeps every message within a peer call, whatever the number of shards", () => {
    const cluster = clusterOf(["a", "b"], { shards: 30_000 })
    cluster.replaceCoordinator(2 ** 32)
    cluster.pass(1000)
    assert.deepStrictEqual(cluster.counts(), { a: 15_000, b: 15_000 })
    assert.isAtMost(cluster.bytesMax, 60_000)
    assert.isAbove(cluster.bytesMax, 20_000)
  })

  it("explains where a shard is, and what is to become of it", () => {
    const cluster = clusterOf(["a", "b"])
    const explain = (shard: number) => explainShard(cluster.coordinator, { space: "rooms", shard }, cluster.nowMillis)
    const [shard = 0] = cluster.hosts.get("a")?.shards.keys() ?? []
    assert.deepStrictEqual(explain(shard)?.sentences, [
      `a owns shard ${shard}: no process had the shard when this coordinator began`,
      "it stays: no other node would be a better place"
    ])
    cluster.held.add("a")
    cluster.decide({ drained: ["a"] })
    cluster.pass(300)
    const moving = [...(cluster.hosts.get("a")?.shards ?? [])].find(([, { phase }]) => phase === "stopping")
    assert.match(explain(moving?.[0] ?? -1)?.sentences[1] ?? "", /moves to b \(its node is drained\)/)
    assert.isUndefined(explain(12))
  })

  it("says that it is still collecting reports, and claims nothing about the time before it", () => {
    const cluster = clusterOf(["a", "b"])
    const [shard = 0] = cluster.hosts.get("b")?.shards.keys() ?? []
    const collectingMs = () => describeKind(cluster.coordinator, "rooms", cluster.nowMillis)?.collectingMs
    const explain = () => explainShard(cluster.coordinator, { space: "rooms", shard }, cluster.nowMillis)?.sentences[0]
    cluster.replaceCoordinator(2)
    cluster.pass(500)
    assert.isUndefined(collectingMs())

    cluster.crash("b")
    cluster.replaceCoordinator(3)
    cluster.pass(500)
    assert.strictEqual(collectingMs(), 7000)
    assert.strictEqual(explain(), `shard ${shard} has no owner: no process has reported it to this coordinator`)
    cluster.pass(8000)
    assert.isUndefined(collectingMs())
    assert.strictEqual(explain(), `a owns shard ${shard}: no process had the shard when this coordinator began`)
  })

  it("says who died and left a shard, before and after another node has it", () => {
    const cluster = clusterOf(["a", "b"])
    const [shard = 0] = cluster.hosts.get("b")?.shards.keys() ?? []
    const explain = () => explainShard(cluster.coordinator, { space: "rooms", shard }, cluster.nowMillis)?.sentences[0]
    cluster.crash("b")
    cluster.held.add("a")
    cluster.decide({ drained: ["a"] })
    cluster.pass(9000)
    assert.strictEqual(explain(), `shard ${shard} has no owner: b died`)
    cluster.decide({})
    cluster.pass(1000)
    assert.strictEqual(explain(), `a owns shard ${shard}: b died`)
  })

  it("lists the figures of a kind", () => {
    const cluster = clusterOf(["a", "b"])
    cluster.held.add("a")
    cluster.decide({ drained: ["a"] })
    cluster.pass(300)
    const figures = describeKind(cluster.coordinator, "rooms", cluster.nowMillis)
    assert.deepInclude(figures, { shards: 12, unowned: 0, moving: 1, isSettled: false })
    assert.deepStrictEqual(
      figures?.hosts.map(({ condition, loads, node, shards }) => [node, condition, shards, loads]),
      [
        ["a", "draining", 6, [6]],
        ["b", "active", 6, [6]]
      ]
    )
    const shards = listShards(cluster.coordinator, "rooms", cluster.nowMillis)
    assert.deepStrictEqual(
      shards.map(({ next, owner }) => next?.node ?? owner?.node),
      Array.from({ length: 12 }, () => "b")
    )
    assert.deepStrictEqual(listShards(cluster.coordinator, "halls", cluster.nowMillis), [])
  })
})

describe("a planned move that is no longer wanted", () => {
  it.each([
    ["an undrain", { drained: ["a"] }, { paused: true }],
    ["a pause", {}, { paused: true }],
    ["a pin", {}, { pins: [0, 1, 2, 3, 4, 5].map((shard) => ({ space: "rooms", shard, node: "a" })) }]
  ])("does not start after %s, also when its plan arrives afterwards", (_, before, after) => {
    const cluster = clusterOf(["a"], { shards: 6 })
    cluster.decide({ paused: true })
    cluster.join("b")
    cluster.pass(3000)
    const decided = (decisions: object) =>
      stepCoordinator(
        cluster.coordinator,
        { _tag: "Decided", decisions: { drained: [], pins: [], paused: false, ...decisions } },
        cluster.nowMillis
      )
    const [snapshot] = decided(before).flatMap((effect) => (effect._tag === "Plan" ? [effect.snapshot] : []))
    decided(after)
    const plan = planShards(snapshot, { maxMoves: Infinity })
    assert.isNotEmpty(plan.moves)
    cluster.coordinate({ _tag: "Planned", space: "rooms", plan })
    cluster.pass(5000)
    assert.isEmpty(cluster.effects.filter(({ _tag }) => _tag === "Stop"))
  })

  it("does not start while the next plan is being made", () => {
    const cluster = clusterOf(["a", "b"], { movesAtOnce: 1 })
    cluster.held.add("a")
    cluster.decide({ drained: ["a"] })
    cluster.pass(100)
    const undrained = { _tag: "Decided", decisions: { drained: [], pins: [], paused: false } } as const
    stepCoordinator(cluster.coordinator, undrained, cluster.nowMillis)
    cluster.held.clear()
    const [{ shard, token }] = cluster.effects.flatMap((effect) => (effect._tag === "Stop" ? [effect] : []))
    cluster.tell("a", { _tag: "WorkEnded", shard, token })
    cluster.pass(5000)
    assert.deepStrictEqual(cluster.counts(), { a: 5, b: 7 })
  })
})
