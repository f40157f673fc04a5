import { assertLinearCost } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"

import { finish, makeShardsCluster, until } from "../support/shardProcesses.ts"

/** Three processes start, one of them stops, and then the other two stop together. */
const lifeOfCluster = Effect.fnUntraced(function* (shards: number) {
  const cluster = yield* makeShardsCluster(["a", "b", "c"])
  let starts = 0
  let running = 0
  const run = () =>
    Effect.acquireRelease(
      Effect.sync(() => [starts++, running++]),
      () => Effect.sync(() => running--)
    )
  const [a, b, c] = yield* Effect.forEach(["a", "b", "c"], (self) => cluster.start(self, { shards, run, expect: 3 }))
  let owned: ReadonlyArray<number> = []
  yield* Effect.forkScoped(Stream.runForEach(a.shards.owned, (list) => Effect.sync(() => (owned = list))))
  yield* until(() => running === shards && owned.length === shards / 3, "all shards to run")
  yield* finish(c.end())
  yield* until(() => running === shards && owned.length === shards / 2, "all shards to run again")
  assert.strictEqual(starts, (shards * 4) / 3)
  assert.isTrue(owned.every((shard, index) => index === 0 || shard > owned[index - 1]))
  yield* finish(a.directory.list({ space: "rooms", order: "hottest", from: 0, limit: 10 }))
  yield* finish(Effect.all([a.end(), b.end()], { concurrency: 2 }))
  assert.strictEqual(running, 0)
}, Effect.scoped)

it.effect("the cost of a shard's start, move and stop does not grow with the number of shards", () =>
  assertLinearCost(1200, lifeOfCluster)
)
