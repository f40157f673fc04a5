import { assert, describe, it } from "vitest"

import { okToStop } from "../../../../../src/engines/core/okToStop.ts"
import { type Change, findingsAfter, forgetsA2, readingAfter } from "../afterChange.ts"
import type { Recorded } from "../recorded.ts"

const restartsEmpty = (cluster: Recorded) => {
  for (const id of ["b", "b2", "c", "c2"]) cluster.says(id, { uptime_in_seconds: "900" }, { keys: 100 })
  cluster.says("a", { uptime_in_seconds: "5", second_repl_offset: "-1" })
}

describe("the findings about servers that are gone, have moved, or have lost their files", () => {
  it.each<[string, Change, RegExp]>([
    [
      "a stopped primary whose replica has the keys",
      (c) => {
        c.says("a2", {}, { keys: 5 })
        c.dies("a")
      },
      /start it, but if it would come back without its data, promote a2:6379 first/
    ],
    [
      "a stopped primary whose replica has been emptied",
      (c) => c.dies("a"),
      /with its data, or only if that is impossible, promote the replica, which has no keys/
    ],
    [
      "a replica that has not followed its primary to a new address",
      (c) => {
        c.unlinks("a2")
        c.says("a2", { master_host: "10.0.0.9" })
      },
      /^problem valkey.replicaNotInSync: .* still connects to 10.0.0.9, the primary's former address; restart.*$/
    ],
    [
      "a replica that announces a wrong address, and still replicates",
      (c) => {
        c.dies("a2", "noaddr")
        c.survey.followers = [{ address: "10.0.0.5:6380", primaryId: "a", id: "a2" }]
      },
      /^problem valkey.wrongAddress: .* but runs at 10.0.0.5:6380, .*cluster-announce-ip 10.0.0.5$/
    ],
    [
      "a dead replica whose primary has a follower with another id",
      (c) => {
        c.dies("a2")
        c.survey.followers = [{ address: "10.0.0.5:6380", primaryId: "a", id: "other" }]
      },
      /^problem member.silent: a2:6379 does not answer/
    ],
    [
      "a replica with an untrusted certificate, which replicates from another address",
      (c) => {
        c.dies("a2")
        c.fails("a2", "certificate")
        c.survey.followers = [{ address: "10.0.0.5:6380", primaryId: "a", id: "a2" }]
      },
      /^problem member.silent: a2:6379 runs, but TLS to it fails/
    ],
    [
      "a replica that blocks while it cannot store its full copy",
      (c) => {
        c.fails("a2", "timedOut")
        c.line("a2", { address: "10.0.0.5:6380" })
        c.says("a", { master_repl_offset: "90", slave0: "ip=10.0.0.5,port=6380,state=online,offset=0,lag=4" })
      },
      /member.silent: a2:6379 .* a full sync from its primary, and has not finished it; .* permissions of its dir$/m
    ],
    [
      "the same replica between two tries",
      (c) => {
        c.unlinks("a2")
        c.line("a2", { address: "10.0.0.5:6380" })
        c.says("a", {
          master_repl_offset: "90",
          sync_partial_err: "8",
          slave0: "ip=10.0.0.5,port=6380,state=online,offset=0,lag=4"
        })
      },
      /^problem valkey.replicaNotInSync: .* has not finished it; .* permissions of its dir$/m
    ],
    [
      "a failed primary without a replica",
      (c) => {
        c.forgets("a2")
        c.dies("a")
      },
      /start it; if it is gone for good, run CLUSTER FORGET a on every server, .*ADDSLOTSRANGE 0 \d+, or else .*--cluster fix b:6379$/m
    ],
    [
      "a primary whose address was dropped before it was marked as failed",
      (c) => {
        c.dies("a", "noaddr")
        c.server("a").address = undefined
      },
      /valkey.noFailover: .*-h a2 -p 6379 CLUSTER FAILOVER FORCE$/m
    ],
    [
      "a failed primary that the voters have forgotten",
      (c) => {
        c.dies("a")
        for (const id of ["b", "c"]) c.line("a", { id: "x", flags: ["handshake"], slots: [] }, id)
      },
      /have forgotten the failed one; .*TAKEOVER$/m
    ],
    [
      "the smaller side of a network split",
      (c) => {
        for (const id of ["b", "c", "a2", "b2", "c2"]) {
          c.dies(id, "fail?")
          c.fails(id, "timedOut")
        }
      },
      /^outage valkey.isolated: .* either down or across a network split: .*; no failover helps slots \S+ and \S+, which have no copy on this side$/
    ],
    [
      "a restarted server that has heard from no other",
      (c) => {
        for (const id of ["a", "b", "c", "b2", "c2"]) c.dies(id, "fail?")
        c.says("a2", { cluster_stats_messages_received: "0" })
      },
      /^outage valkey.addressesChanged: a2:6379 has heard from no other server.*CLUSTER MEET.*$/
    ],
    [
      "announced addresses that only the servers reach",
      (c) => {
        c.survey.entry = { address: "nat:1", answer: c.server("a").answer }
        for (const { id } of c.survey.servers) c.fails(id, "timedOut")
      },
      /^note member.outOfReach: .*$/
    ],
    [
      "one announced address that does not lead to its server, while the others do",
      (c) => {
        c.survey.entry = { address: "nat:1", answer: c.server("a").answer }
        c.fails("a", "timedOut")
      },
      /^outage valkey.wrongAddress: the server at nat:1 announces a:6379 .*cluster-announce-ip.*$/
    ],
    [
      "a dead replica, seen through a forwarded port",
      (c) => {
        c.survey.entry = { address: "nat:1", answer: c.server("a").answer }
        c.dies("b2")
        for (const { id } of c.survey.servers) c.fails(id, "timedOut")
      },
      /^problem member.silent: b2:6379 .*\nnote member.outOfReach: .*$/
    ],
    [
      "loopback addresses in a cluster that is asked from the network",
      (c) => {
        c.survey.entry = { address: "10.0.0.1:6379", answer: c.server("b").answer }
        c.server("a").address = "127.0.0.1:6379"
      },
      /^problem valkey.wrongAddress: the cluster answers at 10.0.0.1:6379, but sends clients to 127.0.0.1:6379/
    ],
    [
      "a primary that is too old to be read, which needs no failover",
      (c) => {
        c.dies("a")
        c.server("a").failure = { cause: "unknown", detail: "ERR syntax error", isRefusal: true }
      },
      /^problem valkey.unreadable: a:6379 runs, .*Redis 7 or later[^\n]*$/
    ],
    [
      "a server that has kept its former address",
      (c) => void (c.server("a2").wrongAddress = "old:6379"),
      /^problem valkey.wrongAddress: a2:6379 .* old:6379.*-h a2 -p 6379 CONFIG SET cluster-announce-ip a2$/
    ],
    [
      "host names that are preferred and not set",
      (c) => {
        c.server("b").answer.settings["cluster-preferred-endpoint-type"] = "hostname"
        c.server("a").answer.settings["cluster-announce-hostname"] = ""
      },
      /^outage valkey.wrongAddress: clients are given "\?" as the host of a:6379, .*$/
    ],
    [
      "a forgotten replica that all knew a moment ago",
      (c, isLater) => {
        if (isLater) forgetsA2(c, "a", "b")
        c.says("b", { "cmdstat_cluster|forget": "calls=1" })
      },
      /^problem valkey.unknownMember: a2:6379 .*$/
    ],
    [
      "a primary that still serves, because the replica that took over is cut off",
      (c) => {
        c.line("a2", { flags: ["slave", "fail?"] }, "a", "b", "c", "b2", "c2")
        c.line("a2", { flags: ["master"], primaryId: undefined, epoch: 9, slots: [{ first: 0, last: 5460 }] }, "a2")
        c.says("a2", { cluster_state: "fail" })
      },
      /^outage valkey.twoOwners: a:6379 accepts writes/
    ],
    [
      "a copied nodes.conf",
      (c) => void (c.server("a2").twinAddress = "copy:6379"),
      /^problem valkey.duplicateId: the servers at a2:6379 and copy:6379 .*$/
    ],
    [
      "a copied nodes.conf that only the first survey meets",
      (c, isLater) => void (c.server("a2").twinAddress = isLater ? undefined : "copy:6379"),
      /^problem valkey.duplicateId: the servers at a2:6379 and copy:6379 .*$/
    ],
    [
      "a server that has lost its nodes.conf, and has claimed the slots of its keys",
      (c) => {
        ;["b", "c", "a2", "b2", "c2"].map(c.forgets)
        c.says("a", { cluster_state: "fail" }, { keys: 5 })
      },
      /^outage valkey.noSlots: a:6379 knows no other server.*keep its data, and run coterie check at another server.*$/
    ],
    [
      "a cluster whose creation waits for the bus",
      (c) => {
        ;["b", "c", "a2", "b2", "c2"].map(c.forgets)
        c.says("a", { "cmdstat_cluster|meet": "calls=1", cluster_stats_messages_pong_received: "0" })
      },
      /^outage valkey.noSlots: .*open the bus ports.*$/
    ],
    [
      "keys in another server's slots",
      (c) => void (c.server("a").answer.hiddenKeys = 1),
      /^problem valkey.hiddenKeys: a:6379 .*$/
    ],
    ["a primary that has restarted empty", restartsEmpty, /^problem valkey.restartedEmpty: primary a:6379 .*backup.*$/],
    [
      "a primary that has restarted empty, and a replica that has not synced yet",
      (c) => {
        restartsEmpty(c)
        c.unlinks("a2")
        c.says("a2", { master_replid: "former" }, { keys: 100 })
      },
      /^problem valkey.restartedEmpty: .*-h a2 -p 6379 CLUSTER FAILOVER FORCE\n.*not replicating; back it up first.*$/
    ],
    [
      "a new primary whose slots have no keys",
      (c) => {
        restartsEmpty(c)
        c.says("a", { "cmdstat_cluster|setslot": "calls=1" })
      },
      /^$/
    ],
    [
      "a replica of a server that is gone and has no slots",
      (c) => c.line("a2", { primaryId: "gone" }),
      /valkey.wrongPrimary: replica a2:6379 follows no primary .*-h a2 -p 6379 CLUSTER REPLICATE a$/m
    ],
    [
      "a replica without tls-replication",
      (c) => {
        c.unlinks("a2")
        Object.assign(c.server("a2").answer.settings, { "tls-cluster": "yes", "tls-replication": "no" })
      },
      /set tls-replication yes$/
    ],
    [
      "a forgotten replica that keeps introducing itself",
      (c, isLater) => {
        forgetsA2(c, isLater ? "b" : "c")
        c.says("b", { "cmdstat_cluster|forget": "calls=1" })
      },
      /^problem valkey.unknownMember: a2:6379 .*$/
    ]
  ])("are right about %s", (_, change, expected) => assert.match(findingsAfter(change), expected))

  it.each<[string, Change]>([
    ["has other keys", (c) => c.says("a", {}, { keys: 5 })],
    ["does not know of an open slot", (c) => c.line("a", { openSlots: [7] }, "a")],
    ["does not reach a voter", (c) => c.line("b", { flags: ["master", "fail?"] }, "a2")],
    ["gives clients a wrong address", (c) => void (c.server("a2").wrongAddress = "old:6379")]
  ])("let no primary stop whose replica %s", (_, change) =>
    assert.isFalse(okToStop(readingAfter(change), ["a:6379"]).isOk)
  )

  it.each<[string, Change]>([
    [
      "whose primary has restarted empty",
      (c) => {
        restartsEmpty(c)
        c.unlinks("a2")
        c.says("a2", {}, { keys: 100 })
      }
    ],
    [
      "that imports its first slot",
      (c) => {
        c.line("a2", { primaryId: undefined, flags: ["master"], openSlots: [7] }, "a2")
        c.says("a2", {}, { keys: 1 })
      }
    ]
  ])("let no server stop that has the only copy of some keys: one %s", (_, change) =>
    assert.isFalse(okToStop(readingAfter(change), ["a2:6379"]).isOk)
  )
})

it.each<[string, Change, string]>([
  ["is down", (c) => c.dies("a2"), "would stop, because a2:6379 is down"],
  ["has lost its link, and may take over all the same", (c) => c.unlinks("a2"), "may stop, or lose writes"]
])("says what the stop of a primary does if its replica %s", (_, change, outcome) => {
  assert.strictEqual(okToStop(readingAfter(change), ["a:6379"]).reasons[0], `shard 0-5460 ${outcome}`)
})
