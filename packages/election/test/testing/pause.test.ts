import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schedule } from "effect"

import { TestCluster } from "../../src/testing/index.ts"

const start = Effect.fnUntraced(function* (membership: "swim" | "heartbeats" = "swim") {
  const ticks = new Map<string, number>()
  const ended: Array<string> = []
  const tick = (self: string) =>
    Effect.sync(() => ticks.set(self, (ticks.get(self) ?? 0) + 1)).pipe(
      Effect.repeat(Schedule.spaced(100)),
      Effect.ensuring(Effect.sync(() => ended.push(self))),
      Effect.forkScoped
    )
  const cluster = yield* TestCluster.make({ membership, layer: (self) => Layer.effectDiscard(tick(self)) })
  return { cluster, ended, ticks }
})

it.effect.each(["swim", "heartbeats"] as const)(
  "with %s, a paused leader is replaced, and then goes on",
  (membership) =>
    Effect.gen(function* () {
      const { cluster, ended, ticks } = yield* start(membership)
      const leader = yield* cluster.leader
      yield* cluster.pause(leader)
      const before = ticks.get(leader)
      yield* cluster.heal
      const next = yield* cluster.leader
      assert.notStrictEqual(next, leader)
      assert.strictEqual(ticks.get(leader), before)

      yield* cluster.resume(leader)
      yield* cluster.until(Effect.sync(() => ticks.get(leader) !== before))
      assert.isEmpty(ended)
      // The remaining two elect a leader only if the paused node's links work again.
      yield* cluster.crash(next)
      yield* cluster.leader
    })
)

it.effect("a paused node can be stopped, crashed, or left paused at the end", () =>
  Effect.gen(function* () {
    const { cluster, ended } = yield* start()
    yield* cluster.leader
    yield* Effect.forEach(["a", "b", "c"], cluster.pause)
    yield* cluster.restart("a")
    yield* cluster.crash("b")
    yield* cluster.start("b")
    assert.deepStrictEqual(ended, ["a"])
    assert.include(["a", "b"], yield* cluster.leader)
  })
)

const defectOf = (effect: Effect.Effect<void>) => Effect.catchDefect(effect, (defect) => Effect.succeed(String(defect)))

it.effect("pausing a node twice, or resuming one that is running, is a defect", () =>
  Effect.gen(function* () {
    const { cluster } = yield* start()
    assert.include(yield* defectOf(cluster.resume("a")), "a is not paused")
    yield* cluster.pause("a")
    assert.include(yield* defectOf(cluster.pause("a")), "a is already paused")
  })
)
