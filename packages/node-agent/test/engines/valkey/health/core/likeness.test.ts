import { assert, it } from "vitest"

import { diagnose } from "../../../../../src/engines/core/diagnose.ts"
import { okToStop } from "../../../../../src/engines/core/okToStop.ts"
import { type Change, readingAfter } from "../afterChange.ts"
import type { Recorded } from "../recorded.ts"

const usual = ["app", "default"]
const bare = ["default"]

it.each([
  ["all have the same", {}, []],
  ["a replica lacks one", { a2: bare }, ["a2:6379"]],
  ["a replica that took over lacks one", { a: bare }, ["a:6379"]],
  ["one server has a user of its own", { a: [...usual, "backup"] }, []],
  ["a server does not show its users", { a2: undefined }, []]
])("names the servers without a user when %s", (_, users, expected) => {
  const { findings } = readingAfter(({ survey }) => {
    for (const { answer, id } of survey.servers) answer.users = id in users ? users[id] : usual
  })
  assert.deepStrictEqual(
    findings.flatMap(({ code, members }) => (code === "valkey.missingUser" ? members : [])),
    expected
  )
})

const sets = (cluster: Recorded, id: string, settings: Record<string, string>) =>
  void Object.assign(cluster.server(id).answer.settings, settings)

const linesOf = (reading: ReturnType<typeof readingAfter>) =>
  diagnose(reading).findings.map(({ code, level, members, subject = "" }) =>
    `${level} ${code} ${members.join()} ${subject}`.trim()
  )

it.each<[string, Change, string, boolean]>([
  [
    "has a lower maxclients that is enough",
    (c) => c.says("a2", { maxclients: "500" }),
    "note valkey.settingsDiffer a2:6379 maxclients",
    true
  ],
  [
    "has too low a maxclients for the primary's clients",
    (c) => {
      c.says("a", { connected_clients: "600" })
      c.says("a2", { maxclients: "500" })
    },
    "problem valkey.settingsDiffer a2:6379 maxclients",
    false
  ],
  [
    "may evict, and has room",
    (c) => c.says("a2", { maxmemory_policy: "allkeys-lru" }),
    "note valkey.settingsDiffer a2:6379 maxmemory-policy",
    true
  ],
  [
    "would evict keys at once",
    (c) => {
      for (const id of ["a", "a2"])
        c.says(
          id,
          { maxmemory_policy: "allkeys-lru", used_memory: "2000000", mem_not_counted_for_evict: "0" },
          { keys: 9 }
        )
      c.says("a2", {}, { maxBytes: 1e6 })
    },
    "problem valkey.settingsDiffer a2:6379 maxmemory",
    false
  ],
  [
    "lacks a module",
    (c) => {
      c.server("a").answer.modules = ["json"]
      c.server("a2").answer.modules = []
    },
    "problem valkey.missingModule a2:6379",
    false
  ],
  [
    "has another node timeout",
    (c) => c.survey.servers.map(({ id }) => sets(c, id, { "cluster-node-timeout": id === "a2" ? "1" : "5000" })),
    "note valkey.clusterSettingsDiffer a2:6379 cluster-node-timeout",
    true
  ]
])(
  "a replica that %s may itself stop, and its primary only if it could stand in",
  (_, change, line, mayPrimaryStop) => {
    const reading = readingAfter(change)
    assert.deepStrictEqual(linesOf(reading), [line])
    assert.isTrue(okToStop(reading, ["a2:6379"]).isOk)
    assert.strictEqual(okToStop(reading, ["a:6379"]).isOk, mayPrimaryStop)
  }
)

it("lets shards differ from each other, and a replica have a module ahead of its primary", () => {
  const reading = readingAfter((c) => {
    for (const id of ["a", "a2"]) c.says(id, { maxclients: "500" }, { maxBytes: 1e9 })
    c.server("b").answer.modules = []
    c.server("b2").answer.modules = ["json"]
  })
  assert.deepStrictEqual(linesOf(reading), [])
})

const logins =
  (primary: Record<string, string>, replica: Record<string, string>): Change =>
  (c) => {
    sets(c, "a", { masterauth: "unset", requirepass: "unset", ...primary })
    sets(c, "a2", { masterauth: "unset", requirepass: "unset", ...replica })
  }

it.each<[string, Change, ReadonlyArray<string>]>([
  ["no server demands a login", logins({}, {}), []],
  [
    "all have a login",
    logins({ masterauth: "set", requirepass: "set" }, { masterauth: "set", requirepass: "set" }),
    []
  ],
  [
    "only the replica has a login",
    logins({ requirepass: "set" }, { masterauth: "set", requirepass: "set" }),
    ["problem valkey.cannotRejoin a:6379 primaryauth"]
  ],
  [
    "only the replica has a login, which an ACL may demand",
    logins({}, { masterauth: "set" }),
    ["note valkey.cannotRejoin a:6379 primaryauth"]
  ],
  [
    "a replica follows without the password that its primary has got since",
    logins({ masterauth: "set", requirepass: "set" }, {}),
    ["problem valkey.cannotRejoin a2:6379 primaryauth"]
  ],
  [
    "a primary would replicate without TLS",
    (c) => sets(c, "a", { "tls-cluster": "yes", "tls-replication": "no" }),
    ["problem valkey.cannotRejoin a:6379 tls-replication"]
  ]
])("names the servers that could not follow another when %s", (_, change, lines) => {
  const reading = readingAfter(change)
  assert.deepStrictEqual(linesOf(reading), lines)
  assert.isTrue(reading.findings.every(({ blocksRejoin }) => blocksRejoin === true))
})
