import { assert, it } from "@effect/vitest"
import { Effect, Option } from "effect"

import { onRunningTime } from "../../src/engines/runningTime.ts"
import { stall } from "../support/stall.ts"

/** Like a request whose response arrives during a stall, and takes two more turns of the event loop to be read. */
const request = Effect.all([Effect.sleep(1), stall(400), Effect.sleep(1), Effect.sleep(1)])

it.live("a stall of this process does not count against a timeout", () =>
  Effect.gen(function* () {
    const timed = Effect.timeoutOption(request, 300)
    assert.isTrue(Option.isNone(yield* timed))
    assert.isTrue(Option.isSome(yield* onRunningTime(timed)))
  })
)

it.live("a request that gets no response still times out", () =>
  Effect.map(onRunningTime(Effect.timeoutOption(Effect.never, 20)), (result) => assert.isTrue(Option.isNone(result)))
)
