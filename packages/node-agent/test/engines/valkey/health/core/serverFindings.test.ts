import { assert, it } from "@effect/vitest"

import { okToStop } from "../../../../../src/engines/core/okToStop.ts"
import { findingsAfter, readingAfter } from "../afterChange.ts"

it.each([
  ["keys", {}, "delete keys"],
  ["a slow cluster bus", { mem_cluster_links: "80000000" }, "over a third of that is not keys, but messages"],
  ["slow clients", { mem_clients_normal: "40000000" }, "over a third of that is not keys, but clients"]
])("tells how to free a server that is full because of %s", (_, fields, remedy) => {
  const full = { used_memory: "100000000", mem_not_counted_for_evict: "0", ...fields }
  assert.include(
    findingsAfter((cluster) => cluster.says("a", full, { maxBytes: 1e8 })),
    `noeviction; ${remedy}`
  )
})

it.each([
  ["may stop if its replica has room", "1000000", true],
  ["may not stop if its replica is full too", "100000000", false]
])("a full primary %s", (_, ofReplica, isOk) => {
  const reading = readingAfter((cluster) => {
    for (const [id, used_memory] of Object.entries({ a: "100000000", a2: ofReplica }))
      cluster.says(id, { used_memory, mem_not_counted_for_evict: "0" }, { maxBytes: 1e8 })
  })
  assert.strictEqual(okToStop(reading, ["a:6379"]).isOk, isOk)
})

it("does not blame the disk of a replica whose primary is still preparing its copy", () => {
  const findings = findingsAfter((cluster) => {
    cluster.unlinks("a2")
    cluster.line("a2", { address: "10.0.0.5:6380" })
    const slave0 = "ip=10.0.0.5,port=6380,state=wait_bgsave,offset=0,lag=0"
    cluster.says("a", { master_repl_offset: "90", sync_partial_err: "8", slave0 })
  })
  assert.include(findings, "valkey.replicaNotInSync")
  assert.notInclude(findings, "permissions of its dir")
})

it("tells the size and the limit of each server, and which would come back empty", () => {
  const { groups, members } = readingAfter((c) => c.says("a2", { aof_enabled: "0" }, { usedBytes: 5, maxBytes: 1e9 }))
  assert.deepStrictEqual(members.find(({ name }) => name === "a2:6379")?.storage, {
    usedBytes: 5,
    limitBytes: 1e9
  })
  assert.deepStrictEqual(
    groups.flatMap(({ copies }) => copies.filter(({ isVolatile }) => isVolatile === true)).map(({ member }) => member),
    ["a2:6379"]
  )
})

it("tells which server may come back empty, where the settings cannot be read", () => {
  const { groups } = readingAfter((c) => {
    c.says("a2", { aof_enabled: "0" })
    for (const id of ["a", "a2"]) c.server(id).answer.settings = undefined
  })
  const doubtful = groups.flatMap(({ copies }) => copies.filter(({ mayBeVolatile }) => mayBeVolatile === true))
  assert.deepStrictEqual(
    doubtful.map(({ member }) => member),
    ["a2:6379"]
  )
})

it.each([
  [1, /its log says why/],
  [2, /for lack of a permission/]
])(
  "does not take its own denied command for one of the replica's, with %i refusals between two surveys",
  (rise, remedy) => {
    const findings = findingsAfter((c, isLater) => {
      c.unlinks("a2")
      c.server("a").answer.denied = ["ACL USERS"]
      c.says("a", { errorstat_NOPERM: `count=${isLater ? 7 + rise : 7}` })
    })
    assert.match(findings, remedy)
  }
)
