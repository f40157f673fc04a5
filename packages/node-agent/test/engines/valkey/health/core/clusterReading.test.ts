import { Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { assert, describe, it } from "vitest"

import { diagnose } from "../../../../../src/engines/core/diagnose.ts"
import { okToStop } from "../../../../../src/engines/core/okToStop.ts"
import { clusterReading, inspectCluster } from "../../../../../src/engines/valkey/driver/valkey.ts"
import { type Change, findingsAfter, forgetsA2, readingAfter } from "../afterChange.ts"
import { type Recorded, recorded } from "../recorded.ts"

const takesSecondSurvey = (survey: Recorded["survey"]) =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(inspectCluster({ take: () => Effect.succeed(survey) }, Duration.seconds(5)))
    yield* TestClock.adjust("5 seconds")
    return (yield* Fiber.join(fiber)).earlier !== undefined
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)

const onRedisWith = (fields: Record<string, string>) => findingsAfter((c) => c.says("a", fields), "redis-7.0.15")

const uses = (cluster: Recorded, id: string, part: number, fields = {}) =>
  cluster.says(id, { used_memory: String(part * 1e8), mem_not_counted_for_evict: "0", ...fields }, { maxBytes: 1e8 })

/** The replica has the same keys. */
const isFullWith = (cluster: Recorded, db0: string) => {
  uses(cluster, "a", 1, { maxmemory_policy: "volatile-lru", db0 })
  cluster.says("a2", { db0 })
}

const waitsForFullSync = (cluster: Recorded) => {
  cluster.unlinks("a2")
  cluster.says("a", {}, { connectedReplicas: 1 })
}

const blocksBus = (cluster: Recorded) => {
  cluster.line("b2", { flags: ["slave", "fail?"] }, "a", "b", "c", "a2", "c2")
  for (const id of ["a", "b", "c"]) cluster.line(id, { flags: ["master", "fail?"] }, "b2")
}

describe.each(["valkey-9.1.0", "redis-7.0.15"] as const)("a healthy cluster of %s", (make) => {
  const { survey } = recorded(make)
  const reading = clusterReading(survey)

  it("has no finding, and needs no second survey", async () => {
    assert.deepStrictEqual(diagnose(reading).findings, [])
    assert.isFalse(await takesSecondSurvey(survey))
    assert.deepStrictEqual(
      reading.groups.map(({ name }) => name),
      ["0-5460", "5461-10922", "10923-16383", "of the primaries"]
    )
  })

  it("can spare one primary, but neither two nor a whole shard", () =>
    assert.deepStrictEqual(
      [["a"], ["a", "b2"], ["a", "b"], ["a", "a2"]].map(
        (ids) =>
          okToStop(
            reading,
            ids.map((id) => `${id}:6379`)
          ).isOk
      ),
      [true, true, false, false]
    ))
})

describe("CLUSTERDOWN on the only server that answers", () => {
  it("is not claimed of the unreachable servers", () => {
    const { survey, says } = recorded()
    says("a2", { cluster_state: "fail" })
    const failure = { cause: "refused", detail: "", isRefusal: false } as const
    const servers = survey.servers.map((server) =>
      server.id === "a2" ? server : { id: server.id, address: server.address, failure }
    )
    const { findings } = clusterReading({ ...survey, servers })
    const { level, summary } = findings.find(({ code }) => code === "valkey.clusterDown") ?? {}
    assert.deepStrictEqual([level, summary], ["outage", "a2:6379 refuses commands on keys (CLUSTERDOWN)"])
  })
})

describe('a server that announces the address "?"', () => {
  it("is found at the configured address", () => {
    const { survey } = recorded()
    const failure = { cause: "nameNotFound", detail: "", isRefusal: false } as const
    const [entry] = survey.servers.filter(({ id }) => id === "a").map(({ answer }) => ({ address: "a:6379", answer }))
    const servers = survey.servers.map((server) =>
      server.id === "a" ? { id: "a", address: "?:6379", failure } : server
    )
    assert.deepStrictEqual(
      clusterReading({ ...survey, entry, servers }).members.find(({ name }) => name === "?:6379")?.silence,
      { cause: "staleAddress", detail: "it answers at a:6379" }
    )
  })
})

describe("the findings about a Valkey Cluster", () => {
  it.each<[string, Change, RegExp]>([
    [
      "a full cache",
      (c) => {
        uses(c, "a", 1, { maxmemory_policy: "allkeys-lru" })
        for (const id of ["a", "a2"]) c.says(id, {}, { keys: 9 })
      },
      /^$/
    ],
    ["a full server whose keys expire", (c) => isFullWith(c, "keys=9,expires=9"), /^$/],
    [
      "a full server whose keys never expire",
      (c) => isFullWith(c, "keys=9,expires=0"),
      /^outage valkey.outOfMemory: a:6379 .* maxmemory 128mb$/
    ],
    [
      "a server that hovers at its limit",
      (c) => uses(c, "a", 0.995, { errorstat_OOM: "count=7" }),
      /^outage valkey.outOfMemory: .*$/
    ],
    [
      "a shard that is nearly full",
      (c) => ["a", "a2"].map((id) => uses(c, id, 0.96)),
      /^problem valkey.nearMaxMemory: .*-h a .* && .*-h a2 .*$/
    ],
    ["a replica with too little memory", (c) => uses(c, "a2", 2), /^problem valkey.replicaTooSmall: .*-h a2 .*$/],
    [
      "a host that is nearly full",
      (c) => c.says("a", { used_memory: "95", total_system_memory: "100" }),
      /^problem valkey.nearHostMemory: .*$/
    ],
    [
      "a failed snapshot that was not scheduled",
      (c) => c.says("a", { rdb_last_bgsave_status: "err" }),
      /^note valkey.snapshotFailed: .*$/
    ],
    [
      "a failed write to the append-only file",
      (c) => c.says("a", { aof_last_write_status: "err" }),
      /^outage valkey.aofWriteFailed: .*$/
    ],
    [
      "a failed rewrite",
      (c) => c.says("a", { aof_last_bgrewrite_status: "err" }),
      /^problem valkey.aofRewriteFailed: .*$/
    ],
    [
      "nearly too many clients",
      (c) => c.says("a", { connected_clients: "9600" }),
      /^problem valkey.nearMaxClients: .* maxclients 20000$/
    ],
    [
      "the pause of a move",
      (c) => c.says("a", { paused_actions: "write", paused_reason: "slot_migration_in_progress" }),
      /^note valkey.paused: .*$/
    ],
    [
      "protected mode",
      (c) => c.fails("a", "unknown", "DENIED Running in protected mode"),
      /^outage valkey.protectedMode: .*$/
    ],
    [
      "a primary that loads",
      (c) => c.says("a", { loading: "1" }),
      /^outage group.noLeader.*\nproblem member.silent: a:6379 is still loading.*$/
    ],
    [
      "a certificate that lacks an address",
      (c) => c.fails("a", "certificate"),
      /^problem member.silent: a:6379 runs, but TLS.*$/
    ],
    [
      "a primary that only we cannot reach",
      (c) => c.fails("a", "timedOut"),
      /^problem member.silent: a:6379 does not answer in time.*$/
    ],
    [
      "a wrong announced address",
      (c) => {
        c.fails("a", "refused")
        c.line("a", { isConnected: false, pingSentAt: 1 })
        c.server("b").answer.settings["cluster-node-timeout"] = "5000"
      },
      /^outage valkey.wrongAddress: a:6379 runs.*cluster-announce-ip.*$/
    ],
    [
      "new addresses for all servers",
      (c) => {
        c.survey.entry = { address: "new:6379", answer: c.server("a").answer }
        for (const id of ["b", "c", "a2", "b2", "c2"]) c.dies(id, "fail?")
        c.fails("a", "timedOut")
      },
      /^outage valkey.addressesChanged: .*-h new -p 6379 CLUSTER MEET.*$/
    ],
    [
      "new addresses for all servers, seen from a replica",
      (c) => {
        c.survey.entry = { address: "new:6379", answer: c.server("a2").answer }
        for (const id of ["a", "b", "c", "b2", "c2"]) c.dies(id, "fail?")
        c.fails("a2", "timedOut")
      },
      /^outage valkey.addressesChanged: .*-h new -p 6379 CLUSTER MEET.*$/
    ],
    [
      "a full sync that overruns the output buffer",
      (c) => {
        c.unlinks("a2")
        c.says("a", { sync_full: "11", client_output_buffer_limit_disconnections: "11" })
      },
      /^problem valkey.replicaNotInSync: .*CONFIG SET client-output-buffer-limit.*$/
    ],
    [
      "a replica that has lost keys",
      (c) => c.says("a", {}, { keys: 5 }),
      /^problem valkey.replicaNotInSync: .* has other keys.*$/
    ],
    ["a dead replica", (c) => c.dies("a2"), /^problem member.silent: .*start a2:6379.*-h a -p 6379 CLUSTER FORGET a2$/],
    [
      "a dead replica that a newcomer does not list",
      (c) => {
        c.dies("a2")
        c.server("a").answer.nodes = c.server("a").answer.nodes.filter(({ id }) => id !== "a2")
      },
      /-h b -p 6379 CLUSTER FORGET a2$/
    ],
    ["a failed primary", (c) => c.dies("a"), /valkey.noFailover: .*-h a2 -p 6379 CLUSTER FAILOVER FORCE$/m],
    [
      "failed primaries that too few can vote out",
      (c) => ["a", "b"].map((id) => c.dies(id, "fail?")),
      /group.noQuorum[^]*-h a2 -p 6379 CLUSTER FAILOVER TAKEOVER$/m
    ],
    [
      "a failed primary whose replica is empty",
      (c) => {
        c.says("a2", { master_link_down_since_seconds: "-1" })
        c.dies("a")
      },
      /has not synced since it started; .* only if that is impossible, promote the replica, which has no keys/
    ],
    [
      "a ghost without an address",
      (c) => {
        c.dies("a2")
        c.line("a2", { flags: ["slave", "fail", "noaddr"] }, "a", "b", "c", "b2", "c2")
        c.server("a2").address = undefined
      },
      /^problem valkey.missingReplica: primary a:6379 has no replica at a known address.*add-node.*\nproblem member.silent: a2 is no longer at its address.*FORGET a2$/
    ],
    [
      "an address that another member has now",
      (c) => {
        c.dies("a2")
        c.server("a2").otherServer = c.server("b2").answer
      },
      /^problem member.silent: a2:6379 is no longer .*node b2 answers there.*$/
    ],
    [
      "an address that another cluster has now",
      (c) => {
        c.server("a2").otherServer = { ...c.server("a2").answer, id: "x" }
        c.fails("a2", "unknown")
      },
      /^problem member.silent: .* belongs to another cluster.*$/
    ],
    [
      "a replica that waits for its full sync",
      waitsForFullSync,
      /^note valkey.replicaNotInSync: .* is doing a full sync.*$/
    ],
    [
      "a replica that has been loading for long",
      (c) => {
        waitsForFullSync(c)
        c.says("a2", { master_link_down_since_seconds: "40" })
      },
      /^problem valkey.replicaNotInSync: .* is doing a full sync.*$/
    ],
    [
      "a replica that never finishes its full sync",
      (c, isLater) => {
        waitsForFullSync(c)
        c.says("a", { sync_full: isLater ? "9" : "8" })
      },
      /^problem valkey.replicaNotInSync: .* keeps requesting a full sync.*$/
    ],
    [
      "a replica that is too old for its primary",
      (c) => {
        waitsForFullSync(c)
        c.says("a2", {}, { version: "Redis 7.0.15" })
      },
      /^problem valkey.replicaNotInSync: .* cannot read the snapshots.*\nnote valkey.mixedVersions.*$/
    ],
    [
      "a replica that cannot connect",
      (c) => c.unlinks("a2"),
      /^problem valkey.replicaNotInSync: .* is not replicating; its log.*$/
    ],
    [
      "a replica whose link is stuck",
      (c) => c.says("a", { master_repl_offset: "900" }),
      /^problem valkey.replicaNotInSync: .* receives no writes.*$/
    ],
    [
      "a replica that has what its primary had before",
      (c, isLater) => {
        c.says("a", { master_repl_offset: isLater ? "9000000" : "900" })
        c.says("a2", { master_repl_offset: isLater ? "900" : "0" })
      },
      /^$/
    ],
    [
      "a replica of a stranger",
      (c) => c.says("a2", { master_replid: "other" }),
      /^problem valkey.replicaNotInSync: .* another server.*$/
    ],
    [
      "a replica of a replica",
      (c) => c.line("a2", { primaryId: "b2" }),
      /^problem valkey.wrongPrimary: .*-h a2 -p 6379 CLUSTER REPLICATE b$/m
    ],
    [
      "a shard without a replica",
      (c) => c.forgets("a2"),
      /^problem valkey.missingReplica: primary a:6379 .*add-node.*$/
    ],
    [
      "a shard without a replica beside one with two",
      (c) => {
        c.line("a2", { primaryId: "b" })
        c.says("a2", c.server("b2").answer.fields, c.server("b2").answer.summary)
      },
      /^problem valkey.missingReplica: .*-h b2 -p 6379 CLUSTER REPLICATE a$/
    ],
    ["a cluster without replicas", (c) => ["a2", "b2", "c2"].map(c.forgets), /^note valkey.noReplicas: .*add-node.*$/],
    ["primaries that save nothing", (c) => c.says("a", { aof_enabled: "0" }), /^note valkey.noPersistence: .*$/],
    [
      "a server that has dropped another's address",
      (c) => c.line("b", { flags: ["master", "noaddr"], address: undefined }, "a"),
      /^problem valkey.busBlocked: a:6379 has no address for b:6379 .*-h a -p 6379 CLUSTER MEET b 6379 \d+$/
    ],
    ["a blocked bus", blocksBus, /^problem valkey.busBlocked: b2:6379 runs, but .* the other servers.*$/],
    [
      "a server that all others have forgotten",
      (c) => forgetsA2(c, "a", "b", "c", "b2", "c2"),
      /^problem valkey.unknownMember: .*CLUSTER MEET a2 6379 \d+$/
    ],
    [
      "a forgotten replica that another replica knows for a moment",
      (c, isLater) => forgetsA2(c, "a", "b", "c", isLater ? "b2" : "c2"),
      /^problem valkey.unknownMember: a2:6379 is not known to its primary a:6379; .*$/
    ],
    [
      "a forgotten replica that another primary knows for a moment",
      (c, isLater) => forgetsA2(c, "a", "b2", "c2", isLater ? "b" : "c"),
      /^problem valkey.unknownMember: a2:6379 is not known to its primary a:6379; .*$/
    ],
    [
      "a forgotten replica that only its primary's INFO shows",
      (c) => {
        c.forgets("a2")
        c.survey.followers = [{ address: "10.0.0.5:6380", primaryId: "a" }]
      },
      /^problem valkey.missingReplica: .*; 10.0.0.5:6380 replicates it from outside the cluster: .*$/
    ],
    [
      "a failed primary whose replica lost its link long before",
      (c) => {
        c.unlinks("a2")
        c.says("a2", { master_link_down_since_seconds: "900" }, { keys: 5 })
        c.dies("a")
        c.line("a", { pingSentAt: Number(c.server("b").answer.fields["server_time_usec"]) / 1000 - 9000 })
      },
      /lost its link before the primary failed; .* only if that is impossible, promote the replica, which lacks any writes.*FORCE$/m
    ],
    [
      "slots that their owner has given up",
      (c) => c.line("a", { slots: [{ first: 100, last: 5460 }] }, "a"),
      /valkey.unownedSlots: .*does not claim them; assign each to the primary that has its keys.*--cluster fix a:6379$/m
    ],
    [
      "a new replica that only its primary knows yet",
      (c) => forgetsA2(c, "b", "c", "b2", "c2"),
      /^note valkey.unknownMember: .*$/
    ],
    [
      "a handshake",
      (c) =>
        void c.server("a").answer.nodes.push({
          ...c.server("a").answer.nodes[0],
          id: "x",
          address: "x:1",
          flags: ["handshake"],
          slots: []
        }),
      /^note valkey.handshake: .* at x:1.*$/
    ],
    [
      "slots without an owner",
      (c) => c.line("a", { slots: [{ first: 100, last: 5460 }] }),
      /^outage valkey.unownedSlots: no primary owns slots 0-99; .*--cluster fix a:6379$/m
    ],
    [
      "a server with an old map",
      (c) => c.line("a", { slots: [{ first: 1, last: 5460 }] }, "c"),
      /^problem valkey.slotsDisputed: c:6379 .* slot 0;.*$/
    ],
    [
      "two owners of a slot",
      (c) => c.line("a", { slots: [{ first: 0, last: 5461 }], epoch: 9 }, "a", "c", "a2", "b2", "c2"),
      /^outage valkey.twoOwners: b:6379 accepts writes to slot 5461.*$/
    ],
    [
      "a cluster that is down",
      (c) => c.survey.servers.map(({ id }) => c.says(id, { cluster_state: "fail" })),
      /^outage valkey.clusterDown: every server refuses.*$/
    ],
    [
      "a server that was reset",
      (c) => {
        ;["b", "c", "a2", "b2", "c2"].map(c.forgets)
        c.line("a", { slots: [] })
      },
      /^outage valkey.noSlots: a:6379 belongs to no cluster.*--cluster add-node a:6379 .*never been created: valkey-cli --cluster create a:6379 .*$/
    ],
    [
      "servers that have met, and have got no slots",
      (c) => {
        ;["a2", "b2", "c2"].map(c.forgets)
        for (const id of ["a", "b", "c"]) c.line(id, { slots: [] })
      },
      /^outage valkey.noSlots: .*CLUSTER RESET on each server, and then: valkey-cli --cluster create .*$/
    ],
    [
      "a dead primary whose successor the others have not heard of",
      (c) => {
        c.dies("a")
        c.line("a2", { flags: ["slave", "fail?"] }, "b", "c", "b2", "c2")
        c.line("a2", { flags: ["master"], primaryId: undefined, epoch: 9, slots: [{ first: 0, last: 5460 }] }, "a2")
        c.line("a", { slots: [] }, "a2")
      },
      /^problem member.silent: a:6379 .*; don't start it until the other servers reach a2:6379: .*$/m
    ]
  ])("are right about %s", (_, change, expected) => assert.match(findingsAfter(change), expected))

  it("take no worker that waits for a list for a sign of a pause on Redis", () => {
    assert.match(onRedisWith({ blocked_clients: "1" }), /^outage valkey.paused/)
    assert.strictEqual(onRedisWith({ blocked_clients: "1", cmdstat_blpop: "calls=1" }), "")
  })

  it("leave a state that passes a note, and ask for a second survey", async () => {
    const cluster = recorded()
    cluster.unlinks("a2")
    assert.isTrue(await takesSecondSurvey(cluster.survey))
    const findings = clusterReading({ ...cluster.survey, earlier: recorded().survey }).findings
    assert.deepStrictEqual(
      findings.map(({ level }) => level),
      ["note"]
    )
    assert.strictEqual(diagnose(clusterReading(cluster.survey)).verdict, "ok")
  })

  it("count no replica as a successor that would refuse writes", () =>
    assert.isFalse(
      okToStop(
        readingAfter((c) => uses(c, "a2", 2)),
        ["a:6379"]
      ).isOk
    ))

  it("keep an unreachable server in the zone that it had", () => {
    const { members } = readingAfter((c) => {
      c.dies("a2")
      c.server("a2").zone = "z"
    })
    assert.strictEqual(members.find(({ name }) => name === "a2:6379")?.zone, "z")
  })

  it("name the right that they lack", () =>
    assert.deepStrictEqual(
      readingAfter((c) => void (c.server("a").answer.settings = undefined)).unchecked.map(({ needs }) => needs),
      [
        "coterie check, and at least Valkey 8 or Redis 8.2",
        "the permission +config|get",
        "coterie check, and the command ACL USERS",
        "reading all of the data",
        "their own errors",
        "monitoring over time"
      ]
    ))
})
