/** Shards after a process has died on a machine that lives on, on the test clock. */
// @effect-diagnostics missingEffectContext:off
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { Rooms, startOnMachines as start } from "../support/shardsOnMachines.ts"

const state = { open: () => Effect.succeed({}), catchUp: () => Effect.succeed(0) }

describe("a proven death", () => {
  it.effect.each([
    ["the coordinator", "a", { membership: "heartbeats" }],
    ["an owner with standbys", "b", { own: { state, standbys: 1 } }],
    ["a coordinator with standbys", "a", { own: { state, standbys: 1 } }],
    ["an owner whose witness does not coordinate", "b", { machines: { a: "other" } }],
    ["a coordinator whose successor is on another machine", "a", { machines: { b: "other" } }]
  ])("of %s frees its shards within a second", ([, victim, layout]) =>
    Effect.gen(function* () {
      const { cluster, kill, settle, untilAllRun } = yield* start(layout)
      yield* settle
      assert.strictEqual(yield* cluster.leader, "a")
      yield* kill(victim)
      assert.isBelow(yield* untilAllRun, 1)
      const calls = Effect.forEach("abcdefghijklmnop", (key) => Rooms.call(key, null, { timeout: "500 millis" }))
      assert.notInclude(yield* cluster.run("c", calls), victim)
    })
  )

  it.effect.each(["a", "b"])("is missing if the machine of %s dies, so its leases expire", (victim) =>
    Effect.gen(function* () {
      const { crash, settle, untilAllRun } = yield* start({ machines: { [victim]: "other" } })
      yield* settle
      yield* crash(victim)
      assert.closeTo(yield* untilAllRun, victim === "a" ? 11.5 : 7, 1.5)
    })
  )

  it.effect("of the coordinator frees no shard of a host that is cut off", () =>
    Effect.gen(function* () {
      const { cluster, kill, settle, untilAllRun } = yield* start({ nodes: ["a", "b", "c", "d"] })
      yield* settle
      yield* cluster.partition(["d"])
      yield* kill("a")
      assert.isAbove(yield* untilAllRun, 6)
    })
  )

  it.effect.each(["a", "b"])("of %s soon after it got a shard spares the running processes", (victim) =>
    Effect.gen(function* () {
      const { cluster, kill, running, settle, shardsAt, untilAllRun } = yield* start({ nodes: ["a", "b", "c", "d"] })
      yield* settle
      const [young] = shardsAt("d")
      yield* Effect.andThen(kill("d"), untilAllRun)
      const shard = running.get(young) === victim ? young : shardsAt(victim).at(-1)
      yield* Effect.andThen(kill(victim), cluster.advance("3 seconds"))
      assert.isFalse(running.has(shard))
      yield* cluster.start("d")
      assert.isBelow(yield* untilAllRun, 2)
      assert.strictEqual(running.get(shard), "d")
    })
  )
})

describe("a lone voter", () => {
  it.effect.each(["stop", "kill", "pause"])("places its shards at once, at its first start and after a %s", (how) =>
    Effect.gen(function* () {
      const { cluster, kill, running, untilAllRun } = yield* start({ nodes: ["a"], stopped: ["a"] })
      yield* cluster.start("a")
      for (let round = 0; round < 4; round++) {
        assert.isBelow(yield* untilAllRun, 0.5)
        if (how === "pause") {
          yield* Effect.all([cluster.pause("a"), cluster.advance("30 seconds")])
          running.clear()
          yield* cluster.resume("a")
        } else yield* Effect.andThen(how === "kill" ? kill("a") : cluster.stop("a"), cluster.start("a"))
      }
    })
  )
})
