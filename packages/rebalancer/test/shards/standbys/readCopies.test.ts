import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeReader } from "../../../src/shards/standbys/readCopies.ts"
import { finish } from "../../support/shardProcesses.ts"

it.effect("reads that wait for a copy share their requests for news, so they cannot flood the coordinator", () =>
  Effect.gen(function* () {
    let refreshes = 0
    const reader = yield* makeReader({
      name: "rooms",
      count: 1,
      self: "a",
      local: undefined,
      copiesOf: () => [],
      sendTo: () => assert.fail("there is no copy to ask"),
      refresh: Effect.sync(() => refreshes++)
    })
    const read = Effect.flip(reader.read("key", null, { timeout: "1 second" }))
    const [, failures] = yield* finish(Effect.replicateEffect(read, 100, { concurrency: "unbounded" }))
    assert.isTrue(failures.every(({ code }) => code === "noCopy"))
    assert.closeTo(refreshes, 11, 9)
  })
)
