import { InMemoryGroups } from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Layer } from "effect"
import { TestClock } from "effect/testing"

import { LeaderLocality } from "../src/index.ts"
import { agent, evaluateOne, outcomeOf, reasonOf } from "./support/agent.ts"

interface Stage {
  readonly world: InMemoryGroups["Service"]
  readonly draining: Set<string>
}

/** Drains `far` in one pass, during whose probe of the target `obstacle` happens. The next regular pass is an hour away. */
const drainWith = <A>(obstacle: (stage: Stage) => Effect.Effect<void>, then: (stage: Stage) => Effect.Effect<A>) => {
  const draining = new Set<string>()
  let pending: Effect.Effect<void> = Effect.void
  const once = Effect.suspend(() => {
    const now = pending
    pending = Effect.void
    return now
  })
  const layer = agent({
    options: { policy: "staticPreference", preference: ["far"], interval: "1 hour" },
    probe: { measure: () => Effect.succeed(Duration.millis(20)) },
    inputs: { draining: Effect.sync(() => new Set(draining)) },
    engine: (groups) => ({ probe: (group, id) => Effect.andThen(once, groups.probe(group, id)) })
  })
  return Effect.gen(function* () {
    const locality = yield* LeaderLocality
    const stage = { world: yield* InMemoryGroups, draining }
    yield* TestClock.adjust("10 minutes")
    pending = obstacle(stage)
    yield* locality.setStance("draining")
    const decision = yield* evaluateOne
    const before = (yield* locality.recent).length
    yield* then(stage)
    return {
      first: (reasonOf(decision) ?? outcomeOf(decision))?._tag,
      leader: (yield* stage.world.leadership("db")).leader,
      evaluations: (yield* locality.recent).length - before
    }
  }).pipe(Effect.provide(Layer.fresh(layer)))
}

describe("a drain tries again before the next regular pass", () => {
  const cases: Record<string, readonly [Parameters<typeof drainWith>[0], string, Duration.Input]> = {
    "another target has become the best": [({ draining }) => Effect.sync(() => draining.add("n1")), "settling", 5000],
    "the leader was elected again": [({ world }) => world.elect("db", "far"), "settling", 5000],
    "the target did not respond": [({ world }) => world.kill("n1"), "voterUnreachable", 5000],
    "the transfer failed": [({ world }) => world.script("db", { _tag: "Unchanged" }), "unchanged", "30 seconds"]
  }
  for (const [name, [obstacle, expected, wait]] of Object.entries(cases))
    it.effect(`if ${name}`, () =>
      Effect.gen(function* () {
        const { first, leader } = yield* drainWith(obstacle, () => TestClock.adjust(wait))
        assert.strictEqual(first, expected)
        assert.oneOf(leader, ["n1", "n2"])
      })
    )

  it.effect("at growing intervals while no other voter may lead", () =>
    Effect.gen(function* () {
      const { evaluations, first, leader } = yield* drainWith(
        ({ draining }) => Effect.sync(() => draining.add("n1").add("n2")),
        () => TestClock.adjust("80 seconds")
      )
      assert.deepStrictEqual({ first, leader, evaluations }, { first: "noTarget", leader: "far", evaluations: 5 })
    })
  )
})
