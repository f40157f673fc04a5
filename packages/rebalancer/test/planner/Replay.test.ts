import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeSnapshot, planShards, readReplay, writeReplay } from "../../src/index.ts"

const snapshot = {
  ...makeSnapshot({
    dimensions: ["cpu", "bytes"],
    nodes: [
      {
        id: "a",
        capacity: [2, 1],
        limit: [Number.POSITIVE_INFINITY, 900],
        domains: ["eu", "rack 1"],
        attributes: ["ssd"]
      },
      { id: "b", condition: "draining" },
      { id: "c", cpu: 0.4 }
    ],
    shards: Array.from({ length: 30 }, (_, shard) => ({
      replicas: [shard % 3 === 0 ? "b" : "a"],
      load: [shard, shard === 7 ? Number.NaN : 10],
      size: shard
    }))
  }),
  pins: [{ shard: 4, node: "a" }],
  tenants: [{ shards: [1, 2], requires: ["ssd"], nodesMax: 1 }],
  pending: [{ shard: 5, from: "a", to: "c" }]
}

describe("a replay file", () => {
  it.effect("leads to the same snapshot, and so to the same plan", () =>
    Effect.gen(function* () {
      const read = yield* readReplay(writeReplay(snapshot))
      assert.deepStrictEqual(read, snapshot)
      assert.deepStrictEqual(planShards(read), planShards(snapshot))
    })
  )

  it.effect("has version 3 only if a tenant asks to be spread", () =>
    Effect.gen(function* () {
      const spread = { ...snapshot, tenants: [{ shards: [1, 2], spread: true }] }
      assert.deepStrictEqual(yield* readReplay(writeReplay(spread)), spread)
      assert.deepStrictEqual(
        [snapshot, spread].map((one) => JSON.parse(writeReplay(one)).coterieSnapshot),
        [1, 3]
      )
    })
  )

  it.effect.each([
    ["{", "JSON"],
    [writeReplay(snapshot).replace('"count":30', '"count":31'), "31 shards"],
    [writeReplay(snapshot).replace('"draining"', '"sleeping"'), "condition"]
  ] as const)("that is damaged is refused with the place", ([text, place]) =>
    Effect.gen(function* () {
      const { message } = yield* Effect.flip(readReplay(text))
      assert.include(message, place)
    })
  )
})
