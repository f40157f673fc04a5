/** Shards with state as a layer, on the test clock. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Metric } from "effect"
import { TestClock } from "effect/testing"

import { type ShardReadOptions, type ShardState } from "../../../src/index.ts"
import { BareShards } from "../../support/BareShards.ts"
import { count, finish, makeShardsCluster, until } from "../../support/shardProcesses.ts"

/** Three voters whose shards take 7 s to load. */
const makeCluster = Effect.fnUntraced(function* (nodes: ReadonlyArray<string> = ["a", "b", "c"]) {
  const cluster = yield* makeShardsCluster(nodes, 1)
  const loaded = new Map<string, number>()
  const stateAt = (self: string): ShardState<number> => ({
    open: (shard) =>
      Effect.acquireRelease(
        Effect.sync(() => loaded.set(self, (loaded.get(self) ?? 0) + 1)),
        () => Effect.sync(() => loaded.set(self, (loaded.get(self) ?? 0) - 1))
      ).pipe(Effect.andThen(Effect.sleep("7 seconds")), Effect.as(shard)),
    catchUp: () => Effect.succeed(0),
    read: (shard) => shard
  })
  const start = (self: string, options: object = {}) =>
    cluster.start(self, { run: () => Effect.void, state: stateAt(self), ...options })
  return { ...cluster, start, loaded }
})

const read = (shards: BareShards["Service"], key: string, options?: ShardReadOptions) =>
  Effect.map(finish(shards.read(key, null, options)), ([, result]) => result)

describe("shards with a standby", () => {
  it.effect("have it in another zone, and a process without state reads in its own zone", () =>
    Effect.gen(function* () {
      const { loaded, start } = yield* makeCluster(["a", "b", "c", "d"])
      const a = yield* start("a", { standbys: 1, zone: "west" })
      yield* start("b", { standbys: 1, zone: "west" })
      yield* start("c", { standbys: 1, zone: "east" })
      const client = yield* start("d", { zone: "east", run: undefined, state: undefined })
      yield* finish(client.shards.ready)
      assert.deepStrictEqual([(loaded.get("a") ?? 0) + (loaded.get("b") ?? 0), loaded.get("c")], [count, count])
      for (const key of ["one", "two", "three", "four", "five"])
        assert.include(yield* read(client.shards, key), { servedBy: "c", age: 0 })

      const [, listed] = yield* finish(a.directory.list({ space: "rooms", order: "number", from: 0, limit: 1 }))
      assert.include(listed.space.copies, { standbys: 1, withoutWarmStandby: 0, warmingUp: 0 })
      assert.deepStrictEqual(
        listed.shards[0]?.copies?.map(({ role, state }) => `${role} ${state}`),
        ["owner warm", "standby warm"]
      )
    })
  )

  it.effect("have copies in proportion to the capacity of each process", () =>
    Effect.gen(function* () {
      const { loaded, start } = yield* makeCluster(["a", "b", "c", "d", "e"])
      const a = yield* start("a", { standbys: 1, capacity: 2 })
      for (const self of ["b", "c", "d", "e"]) yield* start(self, { standbys: 1 })
      yield* finish(a.shards.ready)
      for (const [self, copies] of loaded) assert.closeTo(copies, self === "a" ? 8 : 4, 1, self)
    })
  )

  it.effect("are read at the next copy while one does not answer, and count as exposed", () =>
    Effect.gen(function* () {
      const { cutOff, start } = yield* makeCluster()
      const a = yield* start("a", { run: undefined, state: undefined })
      yield* start("b", { standbys: 1, zone: "west" })
      yield* start("c", { standbys: 1, zone: "west" })
      yield* finish(a.shards.ready)
      const [, explained] = yield* finish(a.directory.explain({ which: { key: "one" } }))
      assert.match(explained.sentences.join("\n"), /its standby at [bc] is in the owner's zone, west/)

      yield* cutOff(explained.owner ?? "")
      const { servedBy } = yield* read(a.shards, "one", { level: "bounded_staleness:2", timeout: "1 second" })
      assert.notStrictEqual(servedBy, explained.owner)
      yield* TestClock.adjust("30 seconds")
      const gauges = (yield* Metric.snapshot).filter(({ id }) => id === "shards_without_warm_standby")
      assert.deepInclude(
        gauges.map(({ state }) => state),
        { value: count }
      )
    })
  )
})

describe("a process that cannot load", () => {
  it.effect("is not ready after `warmUp` either", () =>
    Effect.gen(function* () {
      const { start } = yield* makeCluster()
      const options = { warmUp: "3 seconds" }
      const a = yield* start("a", options)
      yield* start("b", options)
      yield* finish(a.shards.ready)
      const broken = { open: () => Effect.fail("broken"), catchUp: () => Effect.succeed(0) }
      const c = yield* start("c", { ...options, state: broken })
      const [, ready] = yield* finish(Effect.timeoutOption(c.shards.ready, "15 seconds"))
      assert.strictEqual(ready._tag, "None")
    })
  )

  const broken = { open: () => Effect.fail("no disk"), catchUp: () => Effect.succeed(0) }

  it.effect("loses its shards to their warm standbys", () =>
    Effect.gen(function* () {
      const { start } = yield* makeCluster()
      const a = yield* start("a", { standbys: 1, warmUp: "20 seconds" })
      yield* start("b", { standbys: 1, warmUp: "20 seconds" })
      yield* start("c", { standbys: 1, warmUp: "20 seconds", state: broken })
      yield* finish(a.shards.ready)
      const [, [space]] = yield* finish(a.directory.spaces)
      assert.deepInclude(space?.processes[2], { node: "c", shards: 0 })
      assert.include(space?.copies?.errors[0], { node: "c", lastError: "no disk" })
    })
  )
})

describe("a process that cannot catch up", () => {
  it.effect("loses the shards that it runs to their warm standbys, and says why", () =>
    Effect.gen(function* () {
      const { start } = yield* makeCluster()
      let catchUp: Effect.Effect<number, string> = Effect.succeed(0)
      const a = yield* start("a", { standbys: 1 })
      yield* start("b", { standbys: 1 })
      yield* start("c", { standbys: 1, state: { open: () => Effect.void, catchUp: () => catchUp } })
      yield* finish(a.shards.ready)
      catchUp = Effect.fail("corrupt")
      yield* finish(Effect.sleep("20 seconds"))
      const [, [space]] = yield* finish(a.directory.spaces)
      assert.deepInclude(space?.processes[2], { node: "c", shards: 0 })
      assert.include(space?.copies?.errors[0], { node: "c", lastError: "corrupt" })
      assert.strictEqual(space?.unowned, 0)
    })
  )

  it.effect("quickly enough holds up `ready` for `warmUp`, and no longer", () =>
    Effect.gen(function* () {
      const { start } = yield* makeCluster()
      const options = { standbys: 10, warmUp: "15 seconds", loadsAtOnce: count }
      const a = yield* start("a", options)
      yield* start("b", options)
      yield* finish(a.shards.ready)
      const slow = { open: () => Effect.void, catchUp: () => Effect.delay(Effect.succeed(0), "3 seconds") }
      const c = yield* start("c", { ...options, state: slow })
      const [tookMillis] = yield* finish(c.shards.ready)
      assert.closeTo(tookMillis, 19_000, 4000)
    })
  )
})

describe("a process that stops", () => {
  it.effect.each([
    { closeTime: "5 seconds", closed: count, tookMillisMax: 6000 },
    { closeTime: "1 hour", closed: 0, tookMillisMax: 20_000 }
  ] as const)("waits within twice `handOver` for states that take $closeTime to close", (expected) =>
    Effect.gen(function* () {
      const { start } = yield* makeCluster(["a"])
      let closed = 0
      const close = Effect.map(Effect.sleep(expected.closeTime), () => closed++)
      const state = { open: () => Effect.addFinalizer(() => close), catchUp: () => Effect.succeed(0) }
      const a = yield* start("a", { state })
      yield* finish(a.shards.ready)
      const [tookMillis] = yield* finish(a.end())
      assert.strictEqual(closed, expected.closed)
      assert.isBelow(tookMillis, expected.tookMillisMax)
    })
  )
})

describe("a drain of shards without a standby", () => {
  it.effect("says what it waits for, and outlasts loads that take longer than a handover", () =>
    Effect.gen(function* () {
      const { loaded, start } = yield* makeCluster()
      const a = yield* start("a", { handOver: "100 millis" })
      yield* start("b")
      yield* start("c")
      yield* finish(a.shards.ready)
      const shard = (yield* Effect.forEach(["one", "two", "three", "four", "five", "six", "seven"], (key) =>
        a.shards.ownerOf(key)
      )).find((found) => found?.owner === "a")?.shard
      const draining = yield* Effect.forkChild(a.shards.drain)
      yield* finish(Effect.sleep("6800 millis"))
      const [, account] = yield* finish(a.shards.explain(shard ?? -1))
      assert.strictEqual(account.owner, "a")
      assert.match(account.planned?.reason ?? "", /\(its node is drained\) once its copy there is warm; it is loading/)
      yield* finish(Fiber.join(draining))
      yield* until(() => loaded.get("a") === 0, "the end of the drained copies")
      assert.deepStrictEqual([loaded.get("b"), loaded.get("c")], [count / 2, count / 2])
    })
  )
})

describe("local shards", () => {
  it.effect("opens the state and reads it", () =>
    Effect.gen(function* () {
      const { answer, servedBy } = yield* read(yield* BareShards, "one")
      assert.deepStrictEqual([answer, servedBy], ["one of 3", "local"])
    }).pipe(
      Effect.provide(
        BareShards.layerLocal({
          name: "rooms",
          shards: 1,
          state: {
            open: () => Effect.succeed(3),
            catchUp: () => Effect.succeed(0),
            read: (state, { key }) => `${key} of ${String(state)}`
          },
          run: () => Effect.void
        })
      )
    )
  )
})
