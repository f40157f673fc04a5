import { assert, describe, it } from "vitest"

import { ownNode, readClusterNodes } from "../../../../../src/engines/valkey/driver/core/clusterNodes.ts"
import {
  formatAddress,
  hasEnded,
  parseAddress,
  readInfo,
  readMigrations,
  readShards
} from "../../../../../src/engines/valkey/driver/core/replies.ts"
import { redis7, valkey9 } from "../recorded.ts"

describe("readShards", () => {
  it("reads primaries with their replicas and slots", () => {
    const shards = readShards(valkey9.first.shards, "127.0.0.1:21001", false)
    const described = shards.map(({ nodes }) =>
      nodes.map(({ address, isOnline, role }) => `${address} ${role} ${isOnline}`).toSorted()
    )
    assert.sameDeepMembers(described, [
      ["127.0.0.1:21001 primary true", "127.0.0.1:21006 replica true"],
      ["127.0.0.1:21002 primary true", "127.0.0.1:21004 replica true"],
      ["127.0.0.1:21003 primary true", "127.0.0.1:21005 replica true"]
    ])
    const slots = shards.flatMap((shard) => shard.slots)
    assert.strictEqual(
      slots.reduce((sum, { first, last }) => sum + last - first + 1, 0),
      16_384
    )
  })

  it("names a shard alike on every node", () => {
    const ids = [valkey9.first, valkey9.second, valkey9.third].map(({ shards }) =>
      readShards(shards, "127.0.0.1:1", false)
        .map(({ id }) => id)
        .toSorted()
    )
    assert.deepStrictEqual(ids[1], ids[0])
    assert.deepStrictEqual(ids[2], ids[0])
  })

  it("takes the host that was asked for a node that announces none, and names the shard after a node", () => {
    const [shard] = readShards(redis7.shards, "[fd00::7]:6379", false)
    assert.strictEqual(shard?.nodes[0]?.address, "[fd00::7]:21050")
    assert.strictEqual(shard?.id, shard?.nodes[0]?.id)
  })

  it.each([
    ["10.0.0.1", "10.0.0.1:6379"],
    ["?", "?:6379"]
  ])("does not take the host that was asked for an unknown endpoint with the IP address %s", (ip, address) => {
    const reply = [["slots", [], "nodes", [["id", "a", "port", 6379, "ip", ip, "endpoint", "?"]]]]
    assert.strictEqual(readShards(reply, "x:1", false)[0]?.nodes[0]?.address, address)
  })

  it("chooses the port by whether the connection is TLS", () => {
    const reply = [["slots", [], "nodes", [["id", "a", "port", 6379, "tls-port", 6380, "endpoint", "valkey-1"]]]]
    const address = (isTls: boolean) => readShards(reply, "x:1", isTls)[0]?.nodes[0]?.address
    assert.deepStrictEqual([address(false), address(true)], ["valkey-1:6379", "valkey-1:6380"])
  })

  it("reads nothing out of an answer of another kind", () => {
    assert.deepStrictEqual(readShards("ERR", "x:1", false), [])
  })
})

describe("addresses", () => {
  it.each(["10.0.0.1:6379", "valkey-1:6379", "[::1]:6379"])("%s survives being taken apart", (address) => {
    const { host, port } = parseAddress(address)
    assert.notInclude(host, "[")
    assert.strictEqual(formatAddress(host, port), address)
  })
})

describe("readMigrations", () => {
  it("tells a running migration from one that ended", () => {
    const [running, earlier] = readMigrations(valkey9.migrations.running)
    const [ended] = readMigrations(valkey9.migrations.ended)
    assert.deepStrictEqual(
      [running, earlier, ended].map((job) => job !== undefined && hasEnded(job)),
      [false, true, true]
    )
    assert.strictEqual(ended?.name, running?.name)
    assert.strictEqual(ended?.state, "success")
  })
})

describe("readClusterNodes", () => {
  it("finds a slot that is open for a move key by key", () => {
    assert.deepStrictEqual(ownNode(readClusterNodes(valkey9.openSlot)).openSlots, [4100])
    assert.deepStrictEqual(ownNode(readClusterNodes(valkey9.first.nodes)).openSlots, [])
  })
})

describe("readInfo", () => {
  it("reads one line", () => {
    assert.strictEqual(readInfo(valkey9.first.clusterInfo, "cluster_state"), "ok")
    assert.strictEqual(readInfo(valkey9.paused, "paused_actions"), "write")
    assert.strictEqual(readInfo(valkey9.unpaused, "paused_actions"), "none")
    assert.isUndefined(readInfo(valkey9.first.clusterInfo, "state"))
  })
})
