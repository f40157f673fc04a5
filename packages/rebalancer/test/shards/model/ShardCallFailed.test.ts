import { assert, it } from "vitest"

import { ShardCallFailed } from "../../../src/index.ts"

const failed = (key: string) =>
  new ShardCallFailed({ name: "rooms", key, shard: 3, reason: "noOwner", detail: "nobody owned it" })

it("the message of a failed call shows the beginning of a long key only", () => {
  assert.strictEqual(failed("room-17").message, "no response for room-17 from shard 3 of rooms: nobody owned it")
  assert.isBelow(failed("x".repeat(10_000_000)).message.length, 200)
  assert.strictEqual(failed("x".repeat(10_000_000)).key.length, 10_000_000)
})

it("the message of a call whose handler threw does not say that there was no response", () => {
  const threw = { reason: "noAnswer", code: "handlerFailed", detail: "its handler failed: TypeError" } as const
  assert.strictEqual(
    new ShardCallFailed({ name: "rooms", key: "lobby", shard: 3, ...threw }).message,
    "the call for lobby reached shard 3 of rooms, but its handler failed: TypeError"
  )
})
