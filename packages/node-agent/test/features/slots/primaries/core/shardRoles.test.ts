import { assert, describe, it } from "vitest"

import { clusterReading, readFacts } from "../../../../../src/engines/valkey/driver/valkey.ts"
import { findFailovers } from "../../../../../src/features/slots/primaries/core/findFailovers.ts"
import { findShard, shardRoles } from "../../../../../src/features/slots/primaries/core/shardRoles.ts"
import { type Recorded, recorded } from "../../../../engines/valkey/health/recorded.ts"

const rolesOf = ({ survey }: Recorded, facts = {}) =>
  shardRoles(readFacts(survey), clusterReading(survey), {
    uptimeMinMillis: 0,
    leaving: [],
    ...facts
  })

const replicaOfA = (cluster: Recorded, facts = {}) => rolesOf(cluster, facts)[0].replicas[0]

const campaigned = { "cluster_stats_messages_auth-req_sent": "5" }
const linkedFor = (seconds) => ({ master_link_up_since_seconds: `${seconds}` })

/** Why `a2` is unfit when the servers report these fields. */
const unfitWith = (fields, make: "redis-7.0.15" | "valkey-9.1.0" = "redis-7.0.15") => {
  const cluster = recorded(make)
  Object.assign(cluster.server("a2").answer.settings, { "cluster-node-timeout": "15000" })
  for (const [id, said] of Object.entries(fields)) cluster.says(id, said)
  return replicaOfA(cluster).unfit
}

describe("a replica", () => {
  it("of a healthy cluster may be promoted", () =>
    assert.include(replicaOfA(recorded()), { id: "a2", unfit: undefined, passedOver: undefined }))

  it.each<[string, (cluster: Recorded) => void]>([
    ["does not answer", ({ dies }) => dies("a2")],
    ["has no primary that answers", ({ dies }) => dies("a")],
    ["has not caught up", ({ unlinks }) => unlinks("a2")],
    ["has not caught up", ({ says }) => says("a", { master_repl_offset: "99000000" })],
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
    const demoted = { a2: { ...campaigned, ...linkedFor(59) } }
    assert.include(unfitWith(demoted), "another election")
    assert.isUndefined(unfitWith(demoted, "valkey-9.1.0"))
    assert.isUndefined(unfitWith({ a2: { ...campaigned, ...linkedFor(61) } }))
    assert.isUndefined(unfitWith({ a2: linkedFor(1) }))
  })

  it("of Redis waits while the primaries remember their vote for another replica of its shard", () => {
    const a = { ...campaigned, cluster_stats_messages_mfstart_received: "1" }
    assert.include(unfitWith({ a, a2: linkedFor(29) }), "less than 30 s ago")
    assert.isUndefined(unfitWith({ a, a2: linkedFor(31) }))
    assert.isUndefined(unfitWith({ a, a2: linkedFor(1) }, "valkey-9.1.0"))
  })

  it("of Redis takes its shard back at once, unless its primary may have been replaced before a restart", () => {
    const promoted = { a: { ...campaigned, uptime_in_seconds: "9" }, a2: linkedFor(1) }
    const withVotes = (count) => unfitWith({ ...promoted, b: { "cluster_stats_messages_auth-ack_sent": count } })
    assert.isUndefined(withVotes("1"))
    assert.include(withVotes("2"), "less than 30 s ago")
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
  ])("is found by %s", (name, primary) => assert.strictEqual(findShard(rolesOf(recorded()), name)?.primary.id, primary))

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
