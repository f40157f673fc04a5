import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { withDefaults } from "../../src/engines/openSession.ts"
import { answerFor } from "../../src/features/okToStop/answerFor.ts"
import { membersOn, readingOf } from "../support/engineReadings.ts"

it.live("a session's reading knows that a name and its address are one host", () =>
  Effect.gen(function* () {
    const reading = readingOf(membersOn("localhost", "127.0.0.1", "127.0.0.2"))
    const { inspect } = withDefaults({ inspect: () => Effect.succeed(reading) })
    const { members } = yield* inspect({ timeout: Duration.minutes(1) })
    assert.deepStrictEqual(
      members.map(({ canonicalHost }) => canonicalHost),
      [undefined, "localhost", undefined]
    )
  })
)

it.live("--host takes a name that no member uses", () =>
  Effect.gen(function* () {
    const engines = [{ name: "db", reading: readingOf(membersOn("127.0.0.2", "127.0.0.1")) }]
    const { members } = yield* answerFor(engines, { nodes: [], hosts: ["localhost"], zones: [] })
    assert.deepStrictEqual(members, ["n2"])
  })
)
