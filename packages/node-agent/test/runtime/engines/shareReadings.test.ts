import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { readerOf } from "../../../src/runtime/engines/shareReadings.ts"
import { membersOn, readingOf } from "../../support/engineReadings.ts"

const members = membersOn("a", "b")
const unread = { what: "the data", needs: "a response in time", blocks: { handover: ["n1", "n2"] } }
const hung = [members[0], { ...members[1], silence: { cause: "timeout", detail: "no response" } }]

it.effect.each([
  { what: "distant members get a longer second try", needsMillis: 4000, timeouts: [3000, 9000], isRead: true },
  { what: "slow members that were read in time are read once", needsMillis: 2000, timeouts: [3000], isRead: true },
  { what: "there is no third try", needsMillis: 60_000, timeouts: [3000, 9000], isRead: false },
  { what: "a refusal is not repeated", needsMillis: 100, isRefused: true, timeouts: [3000], isRead: false },
  { what: "a hung member is not waited for again", needsMillis: 4000, seen: hung, timeouts: [3000], isRead: false }
])("in a thorough reading, $what", ({ isRead, isRefused = false, needsMillis, seen = members, timeouts }) =>
  Effect.gen(function* () {
    const given = []
    const inspect = ({ timeout }) => {
      const millis = Duration.toMillis(timeout)
      given.push(millis)
      const unchecked = isRefused || millis < needsMillis ? [unread] : []
      return Effect.delay(Effect.succeed({ ...readingOf(seen), unchecked }), Math.min(millis, needsMillis))
    }
    const reading = yield* Effect.forkChild(readerOf(() => ({ inspect })).readThoroughly)
    yield* TestClock.adjust("1 minute")
    assert.deepStrictEqual((yield* Fiber.join(reading)).unchecked, isRead ? [] : [unread])
    assert.deepStrictEqual(given, timeouts)
  })
)
