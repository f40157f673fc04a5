/**
 * What every `ShardDirectory` does; run each case against a cluster in which all 12 shards called `rooms` have an
 * owner.
 */
import { type ContractCase, expect } from "@coterie/membership/testing"
import { Effect } from "effect"

import { shardOfKey } from "../shards/core/shardOfKey.ts"
import { ShardDirectory } from "../shards/node/ShardDirectory.ts"

/** The contract of `ShardDirectory`. */
export const shardDirectoryContract: ReadonlyArray<ContractCase<ShardDirectory>> = [
  {
    name: "names the kinds of shards, with their number",
    run: Effect.gen(function* () {
      const spaces = yield* (yield* ShardDirectory).spaces
      const rooms = spaces.find(({ name }) => name === "rooms")
      yield* expect(rooms?.shards === 12 && rooms.unowned === 0, "12 rooms with an owner", spaces)
    })
  },
  {
    name: "lists shards in parts",
    run: Effect.gen(function* () {
      const { shards } = yield* (yield* ShardDirectory).list({
        space: "rooms",
        order: "number",
        from: 10,
        limit: 5
      })
      yield* expect(shards.map(({ shard }) => shard).join(",") === "10,11", "shards 10 and 11", shards)
    })
  },
  {
    name: "explains the shard of a key, without a name where there is one kind",
    run: Effect.gen(function* () {
      const found = yield* (yield* ShardDirectory).explain({ which: { key: "room-17" } })
      const isRight = found.shard === shardOfKey("room-17", 12) && found.owner !== undefined
      yield* expect(isRight, "the key's shard and its owner", found)
    })
  },
  {
    name: "refuses an unknown name, and names the known ones",
    run: Effect.gen(function* () {
      const error = yield* Effect.flip((yield* ShardDirectory).explain({ space: "halls", which: { shard: 0 } }))
      yield* expect(error._tag === "ShardsUnknown" && error.detail.includes("rooms"), "ShardsUnknown", error)
    })
  }
]
