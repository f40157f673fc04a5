/** How soon shards run after processes come and go, on the test clock: as `docs/developers/deploys.md` promises. */
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { count, finish, makeShardsCluster, until } from "../support/shardProcesses.ts"
import { makeShardRecord } from "../support/shardRecord.ts"

const names = ["a", "b", "c"]

/** Processes that can be started again; the first one is elected, and coordinates. */
const makeProcesses = Effect.gen(function* () {
  const cluster = yield* makeShardsCluster(names)
  const record = makeShardRecord(count)
  const start = (node: string) => cluster.start(node, { run: record.work(node) })
  const areEven = () => names.every((node) => record.owners().filter((owner) => owner === node).length === 4)
  return { ...record, start, areEven }
})

/** Work whose finalizers take longer than any handover waits. */
const endsLate = () => Effect.addFinalizer(() => Effect.sleep("1 minute"))

describe("shards run in time", () => {
  it.effect("in every process after the first start", () =>
    Effect.gen(function* () {
      const { areEven, start, starts, violations } = yield* makeProcesses
      for (const node of names) yield* start(node)
      assert.isAtMost(yield* until(areEven, "every process to have its share"), 4000)
      assert.strictEqual(starts(), count)
      assert.deepStrictEqual(violations, [])
    })
  )

  it.effect("elsewhere when the process stops that coordinates, and here again when it is back", () =>
    Effect.gen(function* () {
      const { allRun, areEven, start, starts, violations } = yield* makeProcesses
      const a = yield* start("a")
      for (const node of ["b", "c"]) yield* start(node)
      yield* until(areEven, "every process to have its share")
      const [took] = yield* finish(a.end("interrupted"))
      assert.isTrue(allRun("a"))
      assert.isAtMost(took, 1000)
      assert.strictEqual(starts(), count + 4)
      yield* start("a")
      assert.isAtMost(yield* until(areEven, "its share to come back"), 2500)
      assert.strictEqual(starts(), count + 8)
      assert.deepStrictEqual(violations, [])
    })
  )

  it.effect("again soon after all processes were restarted at once", () =>
    Effect.gen(function* () {
      const { allRun, areEven, start, violations } = yield* makeProcesses
      const ends = yield* Effect.forEach(names, (node) => Effect.map(start(node), ({ end }) => end("interrupted")))
      yield* until(areEven, "every process to have its share")
      const [, stops] = yield* finish(Effect.forEach(ends, (end) => Effect.timed(end), { concurrency: "unbounded" }))
      const [, second, last] = stops.map(([took]) => Duration.toMillis(took)).toSorted((one, other) => one - other)
      // Nobody is left to take the shards, which each process hears at once.
      assert.isAtMost(second, 200)
      // The last one cannot elect a coordinator to confirm its release, and gives up after 2 s.
      assert.isAtMost(last, 2200)
      for (const node of names) yield* start(node)
      // The voters wait out their votes, but not the leases of shards, which last 7.5 s with this timing.
      assert.isAtMost(yield* until(() => allRun(), "every shard to run"), 4200 + 3500)
      assert.deepStrictEqual(violations, [])
    })
  )

  it.effect("elsewhere after a drain that is not held up by work that does not end", () =>
    Effect.gen(function* () {
      const cluster = yield* makeShardsCluster(names)
      const record = makeShardRecord(count)
      const { shards } = yield* cluster.start("a", { run: endsLate, handOver: "3 seconds" })
      for (const node of ["b", "c"]) yield* cluster.start(node, { run: record.work(node) })
      const isShared = () => record.owners().filter((owner) => owner !== "").length === 8
      yield* until(isShared, "every process to have its share")
      const [took] = yield* finish(shards.drain)
      // One shard moves at a time.
      assert.isAtMost(took, 4 * 3000 + 1000)
      yield* until(() => record.allRun(), "every shard to run elsewhere")
    })
  )
})
