import { clusterReading, readFacts } from "@coterie/rebalancer/engine/valkey"
import { assert, describe, it } from "vitest"

import { findFailovers } from "../../../../../src/features/slots/primaries/core/findFailovers.ts"
import { findShard, shardRoles } from "../../../../../src/features/slots/primaries/core/shardRoles.ts"
import { type Recorded, recorded } from "../../../../engines/valkey/health/recorded.ts"

const rolesOf = ({ survey }: Recorded, facts = {}) =>
  shardRoles(readFacts(survey), clusterReading(survey), {
    uptimeMinMillis: 0,
    leaving: [],
    promotedAgoMillis: new Map(),
    ...facts
  })

const replicaOfA = (cluster: Recorded, facts = {}) => rolesOf(cluster, facts)[0].replicas[0]

/** Why `a2` is unfit, this long after a second replica of its shard was promoted. */
const unfitAfter = (millis: number, make?: "redis-7.0.15") => {
  const cluster = recorded(make)
  cluster.line("b2", { primaryId: "a" })
  Object.assign(cluster.server("a2").answer.settings, { "cluster-node-timeout": "15000" })
  const roles = rolesOf(cluster, { promotedAgoMillis: new Map([["b2", millis]]) })
  return roles.flatMap(({ replicas }) => replicas).find(({ id }) => id === "a2")?.unfit
}

describe("a replica", () => {
  it("of a healthy cluster may be promoted", () =>
    assert.include(replicaOfA(recorded()), { id: "a2", unfit: undefined, passedOver: undefined }))

  it.each<[string, (cluster: Recorded) => void]>([
    ["does not answer", ({ dies }) => dies("a2")],
    ["has no primary that answers", ({ dies }) => dies("a")],
    ["is not in sync", ({ unlinks }) => unlinks("a2")],
    ["is not in sync", ({ says }) => says("a", { master_repl_offset: "99000000" })],
    ["no-failover", ({ line }) => line("a2", { flags: ["myself", "slave", "nofailover"] }, "a2")],
    ["smaller maxmemory", ({ says }) => says("a2", {}, { maxBytes: 1e9, usedBytes: 0.95e9 })],
    ["votes", ({ line }) => line("a2", { primaryId: undefined }, "b", "c")],
    ["votes", ({ line }) => line("a2", { isConnected: false }, "a")],
    ["votes", ({ says }) => ["b", "c"].map((id) => says(id, { cluster_current_epoch: "99" }))]
  ])("is unfit: %s", (reason, change) => {
    const cluster = recorded()
    change(cluster)
    assert.include(replicaOfA(cluster).unfit, reason)
  })

  it("of Redis rests between two promotions, and one of Valkey 9 does not", () => {
    const facts = { promotedAgoMillis: new Map([["a2", 1000]]) }
    assert.include(replicaOfA(recorded("redis-7.0.15"), facts).unfit, "another election")
    assert.isUndefined(replicaOfA(recorded(), facts).unfit)
  })

  it("of Redis waits while the primaries remember their vote for another replica of its shard", () => {
    assert.include(unfitAfter(29_000, "redis-7.0.15"), "less than 30 s ago")
    assert.isUndefined(unfitAfter(31_000, "redis-7.0.15"))
    assert.isUndefined(unfitAfter(1000))
  })

  it("is left to operators while it is new, about to stop, or of another version", () => {
    const cluster = recorded()
    assert.include(replicaOfA(cluster, { uptimeMinMillis: 1e9 }).passedOver, "running for less")
    assert.isTrue(replicaOfA(cluster, { uptimeMinMillis: 1e9 }).isNew)
    assert.isFalse(replicaOfA(cluster, { uptimeMinMillis: 1e9, leaving: ["a2:6379"] }).isNew)
    assert.include(replicaOfA(cluster, { leaving: ["a2:6379"] }).passedOver, "about to stop")
    cluster.says("a2", {}, { version: "Valkey 9.2.0" })
    assert.include(replicaOfA(cluster).passedOver, "another version")
  })

  it("is left to operators while the settings of its shard cannot be read", () => {
    const cluster = recorded()
    Object.assign(cluster.server("a").answer, { settings: undefined, denied: ["CONFIG GET"] })
    const [own, other] = rolesOf(cluster).map(({ replicas }) => replicas[0])
    assert.include(own, {
      unfit: undefined,
      passedOver: "cannot be checked without the permission +config|get"
    })
    assert.isUndefined(other.passedOver)
  })
})

describe("a shard", () => {
  it.each([
    ["5461-10922", "b"],
    ["6000", "b"],
    ["16383,1-2,...", "c"],
    ["a2:6379", "a"],
    ["16384", undefined],
    ["10.0.0.1:6379", undefined]
  ])("is found by %s", (name, primary) =>
    assert.strictEqual(findShard(rolesOf(recorded()), name)?.primary.id, primary)
  )

  it("has failed over when its replica leads in a later epoch, and not when an old primary claims it again", () => {
    const before = rolesOf(recorded())
    const {
      primary,
      replicas: [replica]
    } = before[0]
    const after = before.with(0, { ...before[0], epoch: 99, primary: replica, replicas: [primary] })
    const [seen, ...more] = findFailovers(before, after)
    assert.deepInclude(seen, { from: "a:6379", to: replica.name, term: 99, fromTerm: before[0].epoch })
    assert.isEmpty(more)
    assert.isTrue(seen.isSameAs({ to: replica.name, term: 98 }), "slots may have moved since")
    assert.isFalse(seen.isSameAs({ to: replica.name, term: before[0].epoch }))
    assert.isEmpty(findFailovers(after, before))
  })
})
