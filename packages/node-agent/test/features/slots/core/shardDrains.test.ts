import { assert, describe, it } from "@effect/vitest"

import type { Shard } from "../../../../src/engines/valkey/health/core/topology.ts"
import { pinOfSlot } from "../../../../src/features/drain/core/pins.ts"
import {
  drainedNames,
  drainingShards,
  type Drains,
  serversToDrain,
  updatedServers
} from "../../../../src/features/slots/core/shardDrains.ts"
import { pinnedSlots, pinTarget } from "../../../../src/features/slots/core/slotPins.ts"
import { agent, shard } from "./clusters.ts"

const members = [agent("n1", "b1", "a1"), agent("n2", "elsewhere", "a2"), agent("old", "c1")]
const before = [shard(10, "a1", "a2"), shard(10, "b1"), shard(10, "c1")]
const drain = (node: string, servers?: ReadonlyArray<string>) => ({
  drained: [node],
  drainedServers: servers && [{ node, servers }]
})
const draining = (shards: ReadonlyArray<Shard>, drains: Drains) => [...drainingShards({ shards, members }, drains)]

const names = (drains: Drains, name: string) => drainedNames({ shards: before, members }, drains, name)

describe("a drain in a Valkey Cluster", () => {
  it("empties the shard of the agent's own server, not the one on its host", () => {
    assert.deepStrictEqual(draining(before, drain("n1")), ["shard-a1"])
  })

  it("goes by the host for an agent that has no label for its server", () => {
    assert.deepStrictEqual(draining(before, drain("old")), ["shard-c1"])
  })

  it("goes on at the replica that takes over, also when the agent is forgotten", () => {
    const drains = drain("n1", serversToDrain({ shards: before, members }, { drained: [] }, "n1"))
    assert.deepStrictEqual(draining([shard(5, "a1!", "a2")], drains), ["shard-a1"])
    const topology = { shards: [shard(5, "a2", "a1!"), shard(25, "b1")], members: [] }
    assert.deepStrictEqual([...drainingShards(topology, drains)], ["shard-a2"])
  })

  it("keeps its servers when it is repeated after a failover", () => {
    const topology = { shards: [shard(5, "a2", "a1")], members }
    assert.sameMembers(serversToDrain(topology, drain("n1", ["a1", "a2"]), "n1"), ["a1", "a2"])
  })

  it("covers a replica that joins, and lets go of one that follows another primary", () => {
    const topology = { shards: [shard(5, "a1", "a3"), shard(25, "b1", "a2")], members }
    assert.sameMembers(updatedServers(topology, drain("n1", ["a1", "a2"]), "n1"), ["a1", "a3"])
    assert.isUndefined(updatedServers(topology, drain("n1", ["a1", "a3"]), "n1"))
  })

  it("does not spread to the receiver while that lists two primaries", () => {
    const receiver = shard(30, "a1", "b2")
    const shards = [{ ...receiver, servers: [...receiver.servers, ...shard(0, "b1").servers] }]
    assert.deepStrictEqual(draining(shards, drain("n1", ["a1"])), [])
    assert.isUndefined(updatedServers({ shards, members }, drain("n1", ["a1"]), "n1"))
  })

  it("moves nothing for a replica, even once it is promoted, until it is ordered again", () => {
    const drains = drain("n2", serversToDrain({ shards: before, members }, { drained: [] }, "n2"))
    const shards = [shard(10, "a2", "a1")]
    assert.deepStrictEqual([draining(before, drains), draining(shards, drains)], [[], []])
    assert.sameMembers(serversToDrain({ shards, members }, drains, "n2"), ["a1", "a2"])
  })

  it("is found by another name of its server, also by a new address, but not by a replica's", () => {
    assert.deepStrictEqual(names(drain("a1:7000", ["a1", "a2"]), "a1:6379"), ["a1:7000"])
    assert.deepStrictEqual(names(drain("a1:6379", ["a1", "a2"]), "n1"), ["a1:6379"])
    assert.isEmpty(names(drain("n1", ["a1", "a2"]), "a2:6379"))
  })

  it("gives no slots to a drained server that has come back as an empty primary", () => {
    assert.deepStrictEqual(draining([shard(0, "a1"), shard(30, "b1")], drain("n1", [])), ["shard-a1"])
  })
})

describe("a pin of a slot", () => {
  it("stays with its shard after a failover and a change of address", () => {
    const pins = [{ ...pinOfSlot(7), node: pinTarget({ ...before[0].servers[0], address: "gone:1" }) }]
    assert.deepStrictEqual([...pinnedSlots([shard(10, "b1"), shard(10, "a2", "a1")], pins)], [[7, "shard-a2"]])
  })
})
