import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"

import { scriptedReplica } from "../support/scriptedReplica.ts"

const twoSeconds = { stalenessMillis: 2000 }

/** Runs the effect while this much time passes. */
const within = <A, E>(millis: number, effect: Effect.Effect<A, E>) =>
  Effect.flatMap(Effect.forkChild(effect, { startImmediately: true }), (fiber) =>
    Effect.andThen(TestClock.adjust(millis), Fiber.join(fiber))
  )

const warm = Effect.tap(scriptedReplica(), TestClock.adjust(1000))

describe("a bounded read", () => {
  it.effect("is strong until a round has ended, then local, and strong again once a cut outlasts the bound", () =>
    Effect.gen(function* () {
      const { read, world } = yield* scriptedReplica()
      assert.strictEqual((yield* within(1000, read(twoSeconds))).servedBy, "leader")
      world.isCut = true
      assert.strictEqual((yield* within(2000, read(twoSeconds))).servedBy, "replica")
      assert.strictEqual((yield* within(100, read(twoSeconds))).servedBy, "leader")
    })
  )

  it.effect("is strong while the replica hears the majority but does not apply its log", () =>
    Effect.gen(function* () {
      const { read, world } = yield* warm
      Object.assign(world, { stuckAt: 1, committed: 2 })
      yield* TestClock.adjust(2100)
      assert.include(yield* within(100, read(twoSeconds)), { servedBy: "leader", value: 2 })
    })
  )

  it.effect.each([
    { name: "restarts", change: { run: "b" } },
    { name: "stops answering", change: { isDown: true } }
  ])("runs again at the leader if the replica $name meanwhile, also after an error", ({ change }) =>
    Effect.gen(function* () {
      for (const outcome of [Effect.succeed("stale"), Effect.fail("no such table")]) {
        const { read, world } = yield* warm
        const answer = read<string, string>(twoSeconds, (servedBy) =>
          servedBy === "leader"
            ? Effect.succeed("fresh")
            : Effect.suspend(() => (Object.assign(world, change), outcome))
        )
        assert.strictEqual((yield* within(100, answer)).value, "fresh")
      }
    })
  )

  it.effect("fails with its own error, without a second run, while the replica runs on", () =>
    Effect.gen(function* () {
      const { read } = yield* warm
      assert.strictEqual(yield* within(100, Effect.flip(read(twoSeconds, Effect.fail))), "replica")
    })
  )

  it.effect("shares its check with the reads that end together", () =>
    Effect.gen(function* () {
      const { read, world } = yield* warm
      const before = world.observations
      const reads = Effect.all(
        Array.from({ length: 100 }, () => read(twoSeconds)),
        { concurrency: "unbounded" }
      )
      assert.isTrue((yield* within(50, reads)).every(({ servedBy }) => servedBy === "replica"))
      assert.isAtMost(world.observations - before, 2)
    })
  )

  it.effect("waits for `after`, and becomes strong if the replica does not get there within a second", () =>
    Effect.gen(function* () {
      const { read, world } = yield* warm
      Object.assign(world, { stuckAt: 1, committed: 3 })
      yield* Effect.forkChild(
        Effect.delay(
          Effect.sync(() => (world.stuckAt = 2)),
          300
        )
      )
      const demand = { stalenessMillis: Infinity }
      assert.include(yield* within(400, read({ ...demand, after: 2 })), { servedBy: "replica", value: 2 })
      assert.include(yield* within(1100, read({ ...demand, after: 3 })), { servedBy: "leader", value: 3 })
    })
  )
})

describe("with a voter", () => {
  const withVoter = Effect.gen(function* () {
    const { read, world } = yield* Effect.tap(scriptedReplica({ hasVoter: true }), TestClock.adjust(1000))
    const runs: Array<string> = []
    /** Answers where it ran. */
    const ask = (demand: Parameters<typeof read>[0], { localMillis = 0, strongMillis = 0 } = {}) =>
      read<string>(demand, (servedBy) => {
        runs.push(servedBy)
        return servedBy === "leader"
          ? Effect.as(Effect.sleep(strongMillis), servedBy)
          : world.awake.whenOpen(Effect.as(Effect.sleep(localMillis), servedBy))
      }).pipe(Effect.map(({ value }) => value))
    return { ask, read, runs, world }
  })
  const minute = { stalenessMillis: 60_000 }

  it.effect.each([minute, { ...minute, after: 1 }, { ...minute, after: 9 }, { stalenessMillis: Infinity }])(
    "a silent replica delays one read of %j briefly and the next not at all",
    (demand) =>
      Effect.gen(function* () {
        const { ask, runs, world } = yield* withVoter
        yield* world.awake.close
        assert.strictEqual(yield* within(800, ask(demand)), "leader")
        runs.length = 0
        assert.strictEqual(yield* within(1, ask(demand)), "leader")
        assert.deepStrictEqual(runs, ["leader"])
        yield* within(20, world.awake.open)
        assert.strictEqual(yield* within(20, ask(minute)), "replica")
      })
  )

  it.effect("a slow read at a replica that answers runs once, and so does a strong read", () =>
    Effect.gen(function* () {
      const { ask, runs } = yield* withVoter
      yield* within(5100, ask(minute, { localMillis: 5000 }))
      yield* within(5100, ask({ stalenessMillis: 0 }, { strongMillis: 5000 }))
      assert.deepStrictEqual(runs, ["replica", "leader"])
    })
  )

  it.effect("a replica that wakes still serves the reads that wait for an unresponsive voter", () =>
    Effect.gen(function* () {
      const { ask, world } = yield* withVoter
      yield* world.awake.close
      const slow = ask(minute, { strongMillis: 9000 })
      const all = [slow, Effect.delay(slow, 1000), Effect.delay(world.awake.open, 2000)]
      const [early, late] = yield* within(2100, Effect.all(all, { concurrency: 3 }))
      assert.deepStrictEqual([early, late], ["replica", "replica"])
    })
  )

  it.effect("an eventual read fails with its own error, and goes to the voter only if the replica is down", () =>
    Effect.gen(function* () {
      const { read, world } = yield* withVoter
      const failing = Effect.flip(read({ stalenessMillis: Infinity }, Effect.fail))
      assert.strictEqual(yield* within(20, failing), "replica")
      world.isDown = true
      // The error waits for one round, which shows that the voter is up.
      assert.strictEqual(yield* within(220, failing), "leader")
    })
  )
})

describe("when the voter fails", () => {
  const strong = { stalenessMillis: 0 }
  const faults = ["down", "hung", "slow"] as const
  const twoNodes = Effect.fnUntraced(function* (intervalMillis = 500) {
    const { read, replica, world } = yield* scriptedReplica({ hasVoter: true, intervalMillis })
    yield* TestClock.adjust(1000)
    const runs: Array<string> = []
    const at = (node: string) => {
      runs.push(node)
      if (node !== "voter") return world.isDown ? Effect.fail(node) : world.awake.whenOpen(Effect.succeed(node))
      const up = Effect.succeed(node)
      return { up, slow: Effect.delay(up, 1500), down: Effect.fail(node), hung: Effect.never }[world.voter]
    }
    /** Answers where it ran, or fails with that. */
    const ask = (demand: Parameters<typeof read>[0]) =>
      read<string, string>(demand, (servedBy, isFallback) =>
        at(servedBy === "replica" ? servedBy : isFallback === true ? "nearby" : "voter")
      ).pipe(Effect.map(({ value }) => value))
    return { ask, read, replica, runs, world }
  })

  it.effect.each(faults)("and stays %s, the nearby node stands in until it is back, and the log says so", (fault) => {
    const logged: Array<string> = []
    return Effect.gen(function* () {
      const { ask, runs, world } = yield* twoNodes()
      assert.strictEqual(world.nearbyRounds, 0)
      world.voter = fault
      yield* TestClock.adjust(2000)
      for (let step = 0; step < 100; step++) {
        assert.strictEqual(yield* within(70, ask({ stalenessMillis: 1000 })), "replica")
        assert.strictEqual(yield* within(70, ask(strong)), "nearby")
      }
      assert.notInclude(runs, "voter")
      world.voter = "up"
      yield* TestClock.adjust(6000)
      assert.strictEqual(yield* within(1, ask(strong)), "voter")
      assert.lengthOf(logged, 2)
      assert.match(logged.join(), /use the nearby node.*in use again/)
      assert.include(logged[0], fault === "slow" ? "a round took 1700 ms" : "the voter is down")
    }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => logged.push(JSON.stringify(message)))])))
  })

  it.effect.each(faults)("and is %s before a round notices, a strong read runs again at the nearby node", (fault) =>
    Effect.gen(function* () {
      const { ask, runs, world } = yield* twoNodes(3_600_000)
      world.voter = fault
      assert.strictEqual(yield* within(1300, ask(strong)), "nearby")
      assert.deepStrictEqual(runs, ["voter", "nearby"])
      Object.assign(world, { voter: "up", isDown: true })
      assert.strictEqual(yield* within(300, ask(strong)), "voter")
    })
  )

  it.effect("and returns only to fail again, a slow read at the nearby node still succeeds", () =>
    Effect.gen(function* () {
      const { read, world } = yield* twoNodes()
      world.voter = "down"
      yield* TestClock.adjust(2000)
      world.voter = "up"
      const slow = read<string, string>(strong, (_, isFallback) =>
        isFallback === true ? Effect.delay(Effect.succeed("nearby"), 3000) : Effect.fail("voter")
      )
      assert.strictEqual((yield* within(3000, slow)).value, "nearby")
    })
  )

  it.effect("the bound still holds once the nearby node is cut off too", () =>
    Effect.gen(function* () {
      const { ask, world } = yield* twoNodes()
      world.voter = "down"
      yield* TestClock.adjust(3000)
      world.isCut = true
      yield* TestClock.adjust(2000)
      assert.strictEqual(yield* within(20, ask(twoSeconds)), "nearby")
    })
  )

  it.effect("a learner does not stand in, and the voter's error is reported", () =>
    Effect.gen(function* () {
      const { ask, replica, runs, world } = yield* twoNodes()
      Object.assign(world, { voter: "down", isLearner: true })
      yield* TestClock.adjust(3000)
      assert.strictEqual(yield* within(20, Effect.flip(ask(twoSeconds))), "voter")
      assert.deepStrictEqual(runs, ["voter"])
      assert.include(replica.problem()?.message, "the voter is down")
    })
  )

  it.effect.each(["dies", "hangs"])("and is back unnoticed, it gets the second run if the nearby node %s", (fault) =>
    Effect.gen(function* () {
      const { ask, runs, world } = yield* twoNodes()
      world.voter = "down"
      yield* TestClock.adjust("2 minutes")
      world.voter = "up"
      if (fault === "dies") world.isDown = true
      else yield* world.awake.close
      assert.strictEqual(yield* within(1000, ask({ stalenessMillis: Infinity })), "voter")
      assert.deepStrictEqual(runs, ["replica", "voter"])
    })
  )

  it.effect("and stays down, a nearby node that was only slow still serves its read", () =>
    Effect.gen(function* () {
      const { ask, world } = yield* twoNodes()
      world.voter = "down"
      yield* TestClock.adjust("2 minutes")
      yield* world.awake.close
      yield* Effect.forkChild(Effect.delay(world.awake.open, 2000))
      assert.strictEqual(yield* within(2100, ask({ stalenessMillis: Infinity })), "replica")
    })
  )

  it.effect("a read that began at the replica does not run a third time", () =>
    Effect.gen(function* () {
      const { read, world } = yield* twoNodes()
      const runs: Array<string> = []
      const failing = read<never, string>(twoSeconds, (servedBy) => {
        runs.push(servedBy)
        Object.assign(world, { run: "b", voter: "down" })
        return Effect.fail(servedBy)
      })
      assert.strictEqual(yield* within(1000, Effect.flip(failing)), "leader")
      assert.deepStrictEqual(runs, ["replica", "leader"])
    })
  )

  it.effect.each([false, true])("only in the read itself, that read fails after one run (cut off: %s)", (isCut) =>
    Effect.gen(function* () {
      const { read, world } = yield* twoNodes()
      world.isCut = isCut
      let runs = 0
      const failing = read(strong, () => Effect.fail((runs += 1)))
      assert.strictEqual(yield* within(isCut ? 2000 : 200, Effect.flip(failing)), 1)
    })
  )
})

describe("rounds", () => {
  it.effect("overlap, four at most", () =>
    Effect.gen(function* () {
      const { world } = yield* warm
      Object.assign(world, { isCut: true, rounds: 0 })
      yield* TestClock.adjust(10_000)
      assert.strictEqual(world.rounds, 4)
    })
  )

  it.effect("stop after a minute without a read, and the next read starts them", () =>
    Effect.gen(function* () {
      const { read, world } = yield* warm
      yield* TestClock.adjust(61_000)
      world.rounds = 0
      yield* TestClock.adjust(60_000)
      assert.strictEqual(world.rounds, 0)
      assert.strictEqual((yield* within(300, read(twoSeconds))).servedBy, "leader")
      assert.strictEqual((yield* within(100, read(twoSeconds))).servedBy, "replica")
    })
  )
})

describe("the cache", () => {
  it.effect("shares a load, renews its entries while nothing is written, and loads again after a write", () =>
    Effect.gen(function* () {
      const { cache, world } = yield* warm
      const { get } = yield* cache()
      assert.deepStrictEqual(yield* within(200, Effect.all([get("k"), get("k")], { concurrency: 2 })), [1, 1])
      for (let second = 0; second < 100; second++) yield* within(1000, get("k"))
      assert.deepStrictEqual(world.loads, ["k replica"])
      world.committed = 2
      yield* TestClock.adjust(2000)
      assert.strictEqual(yield* within(200, get("k")), 2)
    })
  )

  it.effect("counts an entry's age from the replica's, not from the load", () =>
    Effect.gen(function* () {
      const { cache, world } = yield* warm
      const { get } = yield* cache()
      Object.assign(world, { stuckAt: 1, committed: 2 })
      yield* TestClock.adjust(1200)
      assert.strictEqual(yield* within(900, get("k")), 1)
      assert.strictEqual(yield* within(200, get("k")), 2)
    })
  )

  it.effect("discards a load under way at `invalidate`, and loads strongly even if that entry is evicted", () =>
    Effect.gen(function* () {
      const { cache, world } = yield* warm
      const { get, invalidate } = yield* cache(1)
      yield* Effect.forkChild(get("k"), { startImmediately: true })
      Object.assign(world, { stuckAt: 1, committed: 2 })
      yield* invalidate("k")
      yield* TestClock.adjust(150)
      const values = yield* within(400, Effect.all([get("k"), get("other"), get("k")]))
      assert.deepStrictEqual(values, [2, 1, 2])
      assert.deepStrictEqual(world.loads, ["k replica", "k leader", "other replica", "k leader"])
    })
  )

  it.effect("shares loads also when more keys are loading than it has room for", () =>
    Effect.gen(function* () {
      const { cache, world } = yield* warm
      const { get } = yield* cache(2)
      const keys = Array.from({ length: 90 }, (_, index) => String(index % 3))
      yield* within(200, Effect.forEach(keys, get, { concurrency: "unbounded" }))
      assert.lengthOf(world.loads, 3)
    })
  )

  it.effect("keeps no failure", () =>
    Effect.gen(function* () {
      const { cache, world } = yield* warm
      const { get } = yield* cache()
      yield* within(100, Effect.all([Effect.flip(get("bad")), Effect.flip(get("bad"))]))
      assert.lengthOf(world.loads, 2)
    })
  )
})
