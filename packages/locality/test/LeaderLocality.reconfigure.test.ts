import { InMemoryGroups } from "@coterie/election"
import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { TestClock } from "effect/testing"

import { LeaderLocality } from "../src/index.ts"
import { agent } from "./support/agent.ts"

it.effect("reconfigure to act and a shorter interval takes effect without waiting for the old interval", () =>
  Effect.gen(function* () {
    const world = yield* InMemoryGroups
    const locality = yield* LeaderLocality
    yield* TestClock.adjust("2 minutes")
    assert.deepStrictEqual(yield* world.transfers, [])
    yield* locality.reconfigure({ mode: "act", interval: Duration.seconds(5) })
    yield* TestClock.adjust("6 seconds")
    assert.deepStrictEqual(yield* world.leadership("db"), { leader: "n1", term: 2 })
    assert.deepStrictEqual([locality.options.mode, locality.options.cooldown], ["act", Duration.hours(3)])
  }).pipe(
    Effect.provide(agent({ options: { mode: "advise", interval: Duration.hours(1), cooldown: Duration.hours(3) } }))
  )
)

it.effect("reconfigure to advise stops a transfer that was due", () =>
  Effect.gen(function* () {
    const world = yield* InMemoryGroups
    const locality = yield* LeaderLocality
    yield* TestClock.adjust("89 seconds")
    yield* locality.reconfigure({ mode: "advise" })
    yield* TestClock.adjust("10 minutes")
    assert.deepStrictEqual(yield* world.transfers, [])
    assert.strictEqual((yield* locality.latest).get("db")?.mode, "advise")
  }).pipe(Effect.provide(agent()))
)
