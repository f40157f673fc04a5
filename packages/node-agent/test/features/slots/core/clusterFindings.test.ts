import { assert, describe, it } from "@effect/vitest"

import { clusterFindings, repeatsRefusal } from "../../../../src/features/slots/core/clusterFindings.ts"
import { clusterTable } from "../../../../src/features/slots/core/clusterTable.ts"
import { serversIn, type Shard } from "../../../../src/features/slots/core/topology.ts"
import { shard } from "./clusters.ts"

const half = 8192

/** Every server is well unless `changes` has other fields for it, or a failure. */
const findingsOf = (
  shards: ReadonlyArray<Shard>,
  changes: Record<string, Record<string, unknown>> = {},
  drained: ReadonlyArray<string> = []
) => {
  const answers = serversIn(shards).map(({ server: { id, role } }) => {
    const well = {
      version: "Valkey 9.1.0",
      connectedReplicas: 9,
      isReplicating: role === "replica" || undefined
    }
    const { failure, knownIds, ...info } = changes[id] ?? {}
    return [id, failure === undefined ? { info: { ...well, ...info }, knownIds } : { failure }]
  })
  const table = clusterTable({ shards, members: [] }, { drained }, new Map(answers))
  return clusterFindings(table).map(({ level, sentence }) => `${level}: ${sentence}`)
}

const down = { failure: { isRefusal: false, detail: "ECONNREFUSED" } }
const two = [shard(half, "a1", "a2"), shard(half, "b1", "b2")]
const inZones = (zones: Record<string, string>) =>
  Object.fromEntries(Object.entries(zones).map(([id, zone]) => [id, { zone }]))

describe("the findings about a Valkey Cluster", () => {
  it("are none while all is well", () => assert.deepStrictEqual(findingsOf(two), []))

  it("have a refusal already that also holds the moves up", () => {
    const answers = new Map([["a1", { failure: { isRefusal: true, detail: "NOPERM" } }]])
    const table = clusterTable({ shards: two, members: [] }, { drained: [] }, answers)
    assert.isTrue(repeatsRefusal(table, "a1:6379 refuses INFO: NOPERM"))
    assert.isFalse(repeatsRefusal(table, "b1:6379 refuses CLUSTER SHARDS: NOPERM"))
  })

  it.each([
    [
      "a cluster without replicas",
      [[shard(half, "a1"), shard(half, "b1")]],
      /^note: no shard has a replica.*add-node/
    ],
    [
      "a replica that only a drain has left",
      [[shard(half, "a1", "c1"), shard(half, "b1")], {}, ["c1:6379"]],
      /^note: only drained servers are replicas/
    ],
    [
      "a shard without a replica beside one with two",
      [[shard(half, "a1", "a2", "a3"), shard(half, "b1")]],
      /^problem: primary b1:6379 has no replica.*: valkey-cli -h a3 -p 6379 CLUSTER REPLICATE b1$/
    ],
    [
      "primaries in one zone and a replica in another",
      [two, inZones({ a1: "x", b1: "x", a2: "x", b2: "y" })],
      /^problem: all primaries are in zone x.*: valkey-cli -h b2 -p 6379 CLUSTER FAILOVER$/
    ],
    [
      "primaries in one zone and only a drained replica in another",
      [two, inZones({ a1: "x", b1: "x", a2: "x", b2: "y" }), ["b2:6379"]],
      /^note: all primaries are in zone x/
    ],
    [
      "a failed primary that too few others can vote out",
      [[shard(half, "a1!", "a2"), two[1]], { a1: down }],
      /^outage: primary a1:6379 has failed.*-h a2 -p 6379 CLUSTER FAILOVER TAKEOVER$/
    ],
    [
      "a former primary that is still down",
      [[shard(half, "a2", "a1!"), two[1]], { a1: down }],
      /^problem: replica a1:6379 of a2:6379 does not answer.*-h a2 -p 6379 CLUSTER FORGET a1$/
    ],
    [
      "a dead replica that a newcomer does not list",
      [two, { a1: { knownIds: ["a1", "b1", "b2"] }, a2: down }],
      /-h b1 -p 6379 CLUSTER FORGET a2$/
    ],
    [
      "a replica that waits for its copy",
      [two, { a2: { isReplicating: false } }],
      /^note: replica a2:6379 .* is loading/
    ],
    [
      "a replica that cannot connect",
      [two, { a1: { connectedReplicas: 0 }, a2: { isReplicating: false } }],
      /^problem: replica a2:6379 of a1:6379 is not replicating/
    ],
    [
      "a replica without the agent's user",
      [two, { a2: { failure: { isRefusal: true, detail: "WRONGPASS" } } }],
      /^problem: a2:6379 refused INFO \(WRONGPASS\)/
    ],
    [
      "slots without an owner",
      [[two[0]]],
      /^outage: no primary owns 8192 of the slots.*--cluster fix a1:6379$/
    ],
    ["a server that was reset", [[shard(0, "a1")]], /^outage: a1:6379 belongs to no cluster/]
  ])("name %s once", (_, cluster, expected) => {
    const findings = findingsOf(...cluster)
    assert.lengthOf(findings, 1, findings.join("\n"))
    assert.match(findings[0], expected)
  })
})
