import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { areInShardOf, explainUnknownLoads, viewOf } from "../../../../src/engines/valkey/driver/core/clusterView.ts"
import { readShards } from "../../../../src/engines/valkey/driver/core/replies.ts"
import { readServerInfo } from "../../../../src/engines/valkey/driver/core/serverInfo.ts"
import { primaryOf } from "../../../../src/engines/valkey/driver/observe.ts"
import { findShards } from "../../../../src/engines/valkey/driver/readCluster.ts"

/** A shard as Redis lists it: without an id. */
const listed = (slots: ReadonlyArray<number>, ...primaries: ReadonlyArray<string>) => [
  "slots",
  slots,
  "nodes",
  primaries.map((id) => ["id", id, "ip", id, "port", 6379, "role", "master", "health", "online"])
]

const find = (send: (address: string, command: string) => Effect.Effect<unknown>, nodes: Array<string>) =>
  findShards({ isTls: false, send }, nodes)

const quickerAtReset = (address: string) =>
  address === "reset:6379"
    ? Effect.succeed([listed([], "reset")])
    : Effect.delay(Effect.succeed([listed([0, 16_383], "a")]), "1 second")

const quickerAtOther = (address: string) =>
  address === "a:6379"
    ? Effect.delay(Effect.succeed([listed([0, 16_383], "a")]), "1 second")
    : Effect.succeed([listed([0, 16_383], "other")])

describe("finding the shards", () => {
  it.effect("prefers a slower answer to that of a server that was reset", () =>
    Effect.gen(function* () {
      const finding = yield* Effect.forkChild(find(quickerAtReset, ["reset:6379", "a:6379"]))
      yield* TestClock.adjust("1 second")
      assert.strictEqual((yield* Fiber.join(finding))[0].id, "a")
      assert.strictEqual((yield* find(quickerAtReset, ["reset:6379"]))[0].id, "reset")
    })
  )

  it.effect("stays with the servers that it knows when an address goes to another cluster", () =>
    Effect.gen(function* () {
      const send = quickerAtOther
      const known = ["a", "b"].map((id) => ({ id, address: `${id}:6379` }))
      const finding = yield* Effect.forkChild(findShards({ isTls: false, send }, ["b:6379"], known))
      yield* TestClock.adjust("1 second")
      assert.strictEqual((yield* Fiber.join(finding))[0].id, "a")
      // Once they are all gone, the configured address decides.
      assert.strictEqual((yield* findShards({ isTls: false, send }, ["b:6379"], known.slice(1)))[0].id, "other")
    })
  )

  it.effect("takes the owner of the slots for the primary where Redis lists a reset replica as another", () =>
    Effect.gen(function* () {
      const nodes = [
        "reset reset:6379@16379 master - 0 0 0 connected",
        "a a:6379@16379 myself,master - 0 0 1 connected 0-99 105 [7->-b]"
      ].join("\n")
      const send = (_: string, command: string) =>
        Effect.succeed(command === "CLUSTER NODES" ? nodes : [listed([], "reset", "a")])
      const [shard] = yield* find(send, ["a:6379"])
      assert.strictEqual(primaryOf(shard)?.id, "a")
      assert.deepStrictEqual(shard.slots, [
        { first: 0, last: 99 },
        { first: 105, last: 105 }
      ])
    })
  )
})

const isSyncing = (bytes: number) =>
  readServerInfo(`master_sync_in_progress:1\r\nmaster_sync_read_bytes:${bytes}\r\n`).isSyncing

describe("what the servers say", () => {
  const shards = readShards([listed([0, 99], "b", "a"), listed([100, 16_382], "c")], "b:6379", false)
  const view = viewOf([{ shards }, { shards }], [])

  it("confirms a move by its target, though the source has joined that shard and changed its id", () => {
    assert.strictEqual(view.owners[99], "a")
    assert.isTrue(areInShardOf(view, [0, 99], "b"))
    assert.isFalse(areInShardOf(view, [99, 100], "b"))
    assert.isFalse(areInShardOf(viewOf([{ shards }], ["c:6379 does not answer"]), [0], "b"))
  })

  it("tells slots that moved during a measurement from slots without an owner", () => {
    assert.include(explainUnknownLoads(view, [5]), "moved while the load was being measured")
    assert.include(explainUnknownLoads(view, [5, 16_383]), "no owner")
  })

  it("counts a replica as loading only once bytes arrive, which a refused one never gets", () => {
    assert.deepStrictEqual([isSyncing(0), isSyncing(4096)], [false, true])
  })
})
