import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { takeLook } from "../../../src/features/setup/check/takeLook.ts"
import { groupOf, membersOn, readingOf } from "../../support/engineReadings.ts"

const contact = { timeout: Duration.seconds(2), deadlineMillis: Infinity }

it.effect.each([
  { states: ["current"], verdict: "ok" },
  { states: ["behind", "current"], verdict: "ok" },
  { states: ["behind", "behind"], verdict: "degraded" }
])("calls a copy that is $states at its looks $verdict", ({ states, verdict }) =>
  Effect.gen(function* () {
    const left = [...states]
    const inspect = () =>
      Effect.sync(() =>
        readingOf(membersOn("a", "b", "c"), groupOf("db", { n1: "current", n2: "current", n3: left.shift() }))
      )
    const looking = yield* Effect.forkChild(takeLook(contact, { inspect }))
    yield* TestClock.adjust("3 seconds")
    const { diagnosis } = yield* Fiber.join(looking)
    assert.deepStrictEqual([diagnosis.verdict, left], [verdict, []])
  })
)
