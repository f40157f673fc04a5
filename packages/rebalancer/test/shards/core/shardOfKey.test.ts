import { assert, describe, it } from "vitest"

import { shardOfKey } from "../../../src/shards/core/shardOfKey.ts"

const names = 10_000
const shards = 64

const hex = (number: number, digits: number) => number.toString(16).padStart(digits, "0")

/** Looks like a UUID; only the digits that vary matter. */
const uuid = (index: number) => {
  const mixed = Math.imul(index + 1, 0x9e3779b1) >>> 0
  return `${hex(mixed, 8)}-${hex(index & 0xffff, 4)}-4${hex(mixed & 0xfff, 3)}-8${hex(index % 4096, 3)}-${hex(mixed * 7, 12)}`
}

describe("shardOfKey", () => {
  it.each<[string, (index: number) => string]>([
    ["room-7", (index) => `room-${index}`],
    ["zero-padded", (index) => `user:${String(index).padStart(8, "0")}`],
    ["numbers", String],
    ["steps of 64", (index) => String(index * 64)],
    ["UUIDs", uuid],
    ["UUIDs in sequence", (index) => `00000000-0000-4000-8000-${hex(index, 12)}`],
    ["a changing first letter", (index) => `${String.fromCodePoint(0x4e00 + index)} street`],
    ["paths", (index) => `/tenants/${index % 100}/projects/${Math.floor(index / 100)}`]
  ])("spreads names such as %s: no shard of 64 gets more than 1.35 times the mean", (_, nameOf) => {
    const counts = new Uint32Array(shards)
    for (let index = 0; index < names; index++) {
      const shard = shardOfKey(nameOf(index), shards)
      counts[shard] = (counts[shard] ?? 0) + 1
    }
    assert.isAtMost(Math.max(...counts), (1.35 * names) / shards)
  })

  it("never changes: other processes, versions and stored tables rely on it", () => {
    assert.deepStrictEqual(
      ["", "room-17", "Zürich", "😀"].map((key) => shardOfKey(key, 1_000_000)),
      [998_923, 988_892, 234_560, 143_206]
    )
  })
})
