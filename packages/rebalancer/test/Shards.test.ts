import { assert, describe, it } from "@effect/vitest"
import { Effect, Option, Stream } from "effect"

import { ShardLease, shardOfKey } from "../src/index.ts"
import { count, finish, makeShardsCluster, until } from "./support/shardProcesses.ts"
import { makeShardRecord } from "./support/shardRecord.ts"
import { samples, withOwnMetrics } from "./support/world.ts"

/** Three processes that run the shards, four each. */
const threeProcesses = Effect.gen(function* () {
  const cluster = yield* makeShardsCluster(["a", "b", "c"])
  const record = makeShardRecord(count)
  const start = (node: string) => cluster.start(node, { run: record.work(node) })
  const a = yield* start("a")
  const b = yield* start("b")
  const c = yield* start("c")
  yield* until(() => record.allRun(), "every shard to run")
  const shares = ["a", "b", "c"].map((node) => record.owners().filter((owner) => owner === node).length)
  assert.deepStrictEqual(shares, [4, 4, 4])
  return { ...record, ...cluster, a, b, c }
})

describe("shards of three processes", () => {
  it.effect.each(["closed", "interrupted"] as const)("are elsewhere before a program ends that is %s", (how) =>
    Effect.gen(function* () {
      const { allRun, b, violations } = yield* threeProcesses
      const [took] = yield* finish(b.end(how))
      assert.isBelow(took, 1000)
      assert.isTrue(allRun("b"))
      assert.deepStrictEqual(violations, [])
    })
  )

  it.effect("leave a process that is drained, and it still knows them", () =>
    Effect.gen(function* () {
      const { allRun, b, violations } = yield* threeProcesses
      const [took] = yield* finish(b.shards.drain)
      assert.isBelow(took, 1000)
      assert.deepStrictEqual(yield* Stream.runHead(b.shards.owned), Option.some([]))
      yield* until(() => allRun("b"), "every shard to run")
      const owner = yield* b.shards.ownerOf("room-17")
      assert.include(["a", "c"], owner?.owner)
      assert.deepStrictEqual(violations, [])
    })
  )

  it.effect("leave a node that operators drained, and come back when it is undrained", () =>
    Effect.gen(function* () {
      const { allRun, decisions, violations } = yield* threeProcesses
      yield* decisions.decide({ _tag: "drain", node: "b" })
      assert.isBelow(yield* until(() => allRun("b"), "every shard to run elsewhere"), 2000)
      yield* decisions.decide({ _tag: "undrain", node: "b" })
      yield* until(() => !allRun("b") && allRun(), "shards to come back")
      assert.deepStrictEqual(violations, [])
    })
  )

  it.effect("are explained by every process alike", () =>
    Effect.gen(function* () {
      const { a, b, c, decisions } = yield* threeProcesses
      yield* decisions.decide({ _tag: "drain", node: "b" })
      yield* finish(b.shards.ready)
      for (const { directory, shards } of [a, b, c]) {
        const [space] = yield* directory.spaces
        assert.include(space, { name: "rooms", shards: count, unowned: 0 })
        assert.deepStrictEqual(
          space?.processes.map(({ condition, node }) => [node, condition]),
          [
            ["a", "active"],
            ["b", "draining"],
            ["c", "active"]
          ]
        )
        const newest = yield* directory.list({ space: "rooms", order: "newest", from: 0, limit: 1 })
        const [moved] = newest.shards
        assert.strictEqual(moved?.reason, "b was drained or stopped")
        const { planned, reason } = yield* shards.explain(moved.shard)
        assert.include(reason, `${moved.owner} owns shard ${moved.shard}: b was drained or stopped`)
        assert.isUndefined(planned)
        const explained = yield* directory.explain({ which: { key: "room-17" } })
        assert.strictEqual(explained.shard, shardOfKey("room-17", count))
        assert.strictEqual(explained.owner, (yield* shards.ownerOf("room-17"))?.owner)
      }
      const failure = yield* Effect.flip(b.directory.explain({ space: "jobs", which: { shard: 1 } }))
      assert.strictEqual(failure.message, "no process runs shards called jobs; there are rooms")
    })
  )

  it.effect("stop in a process that is cut off before others run them; the other shards stay", () =>
    Effect.gen(function* () {
      const { allRun, cutOff, reconnect, starts, violations } = yield* threeProcesses
      yield* cutOff("b")
      // Leases last 7.5 s; the coordinator looks every quarter of a second.
      assert.isAtMost(yield* until(() => allRun("b"), "every shard to run elsewhere"), 8500)
      assert.strictEqual(starts(), count + 4)
      yield* reconnect("b")
      yield* until(() => !allRun("b") && allRun(), "shards to come back")
      assert.deepStrictEqual(violations, [])
    })
  )

  it.effect("count as without an owner while a new coordinator waits for those of the old one", () =>
    Effect.gen(function* () {
      const { allRun, cutOff } = yield* threeProcesses
      const gauge = samples("shards_without_owner")
      const runSync = Effect.runSyncWith(yield* Effect.context())
      const now = () => runSync(gauge)
      assert.deepStrictEqual(yield* gauge, { "space=rooms": 0 })
      yield* cutOff("a")
      const seen: Array<number | undefined> = []
      yield* until(() => {
        seen.push(now()["space=rooms"])
        return allRun("a")
      }, "every shard to run elsewhere")
      assert.includeMembers(seen, [undefined, 4])
      assert.strictEqual(now()["space=rooms"], 0)
    }).pipe(withOwnMetrics)
  )
})

/** Work that says who asks whom. */
const answering = (node: string) => () =>
  Effect.flatMap(ShardLease, (lease) =>
    lease.answer(({ from, key, question }) => Effect.succeed([node, from, key, question]))
  )

describe("a question about a key", () => {
  it.effect("is answered by the process that runs its shard, whoever asks", () =>
    Effect.gen(function* () {
      const cluster = yield* makeShardsCluster(["a", "b", "c"])
      const a = yield* cluster.start("a", { run: answering("a") })
      yield* cluster.start("b", { run: answering("b") })
      // Runs nothing: it only knows who does.
      const c = yield* cluster.start("c")
      for (const [self, { shards }] of Object.entries({ a, c })) {
        yield* finish(shards.ready)
        for (const key of ["room-1", "room-2", "room-3", "room-4"]) {
          const owner = yield* shards.ownerOf(key)
          const [, answer] = yield* finish(shards.call(key, "who?"))
          assert.deepStrictEqual(answer, [owner?.owner, self, key, "who?"])
          if (owner?.owner !== self) assert.strictEqual(owner?.address, owner?.owner)
          assert.strictEqual(owner?.shard, shardOfKey(key, count))
        }
      }
    })
  )
})
