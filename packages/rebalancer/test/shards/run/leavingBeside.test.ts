import { Election } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Layer } from "effect"
import { TestClock } from "effect/testing"

import { leavingBeside } from "../../../src/shards/run/leavingBeside.ts"

it.effect.each(["goodbye", "release"])("at a stop, a %s that hangs does not hold up the other", (hanging) =>
  Effect.gen(function* () {
    const done = []
    const step = (name) => Effect.map(Effect.sleep(name === hanging ? "1 minute" : 1), () => void done.push(name))
    const election = Layer.effect(
      Election,
      Effect.acquireRelease(Effect.succeed({}), () => step("release"))
    )
    const stopping = yield* Layer.build(leavingBeside(election, Duration.seconds(10))).pipe(
      Effect.provideService(Membership, { leave: step("goodbye") }),
      Effect.scoped,
      Effect.forkChild
    )
    yield* TestClock.adjust("1 second")
    const early = [...done]
    yield* TestClock.adjust("1 minute")
    yield* Fiber.join(stopping)
    assert.deepStrictEqual(early, [hanging === "goodbye" ? "release" : "goodbye"])
  })
)
