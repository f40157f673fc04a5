import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { TestClock } from "effect/testing"

import { makeChangeQueue } from "../../../../src/features/replicas/registry/Registry.ts"
import { AgentElection } from "../../../../src/runtime/election/AgentElection.ts"

it.effect("a late change takes effect afterwards only if its error said that it may", () =>
  Effect.gen(function* () {
    const stateDisks = { withCause: (message) => Effect.succeed(`${message}; n2 is full`) }
    const enqueue = yield* Effect.provideService(makeChangeQueue, AgentElection, { stateDisks })
    const room = Latch.makeUnsafe()
    const stored = []
    const store = (name) => enqueue(Effect.map(room.await, () => stored.push(name)))
    const calls = yield* Effect.forEach(["a", "b"], (name) => Effect.forkChild(Effect.flip(store(name))))
    yield* TestClock.adjust("7 seconds")
    const [first, second] = yield* Effect.forEach(calls, Fiber.join)
    assert.deepStrictEqual([first.mayTakeEffect, second.mayTakeEffect], [true, false])
    assert.match(first.detail, /may still take effect; n2 is full$/)
    assert.match(second.detail, /^nothing has changed/)

    yield* room.open
    yield* store("c")
    assert.deepStrictEqual(stored, ["a", "c"])
  })
)
