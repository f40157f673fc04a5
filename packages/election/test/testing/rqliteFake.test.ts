import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { startRqliteFake } from "../../src/testing/index.ts"

it.effect("the fake of rqlite elects no node that it does not have", () =>
  Effect.gen(function* () {
    const fake = yield* startRqliteFake()
    assert.include(String(yield* Effect.exit(fake.elect("9"))), "the fake has no node 9")
    assert.strictEqual((yield* fake.leadership).leader, "1")
  })
)
