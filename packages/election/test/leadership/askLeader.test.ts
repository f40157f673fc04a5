import { CallFailed, PeerCall, PeerCalls } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Schema } from "effect"
import { TestClock } from "effect/testing"

import { askLeader } from "../../src/index.ts"

const who = PeerCall.make({
  name: "who",
  reply: Schema.String,
  error: Schema.Literals(["notReady", "refused"])
})

/** Node a, whose leader and whose peers' answers the test sets. */
const start = () => {
  const world: { leader?: string; answer?: Schema.Json; tries: number } = { tries: 0 }
  const calls = PeerCalls.of({
    addressOf: () => Effect.undefined,
    answer: () => Effect.void,
    call: (peer, { name }) =>
      Effect.suspend(() => {
        world.tries++
        return world.answer === undefined
          ? Effect.fail(new CallFailed({ peer, name, kind: "timeout", detail: "no answer" }))
          : Effect.succeed(world.answer)
      })
  })
  const election = { self: "a", leadership: Effect.sync(() => ({ leader: world.leader, term: 1 })) }
  const options = { calls, election, here: () => Effect.succeed("a") }
  const patiently = askLeader(who, {
    ...options,
    patience: "5 seconds",
    isTransient: (error) => error === "notReady"
  })
  return { world, once: askLeader(who, options), patiently }
}

it.effect("the leader answers its own request without a call", () =>
  Effect.gen(function* () {
    const { once, world } = start()
    world.leader = "a"
    assert.deepStrictEqual([yield* once(), world.tries], ["a", 0])
  })
)

it.effect("without patience there is one try, and the error says what was missing", () =>
  Effect.gen(function* () {
    const { once, world } = start()
    assert.include(String(yield* Effect.flip(once())), "NoLeader: a knows of no leader")
    world.leader = "b"
    assert.include(String(yield* Effect.flip(once())), "NoLeader: b, which leads, did not answer (timeout)")
    assert.strictEqual(world.tries, 1)
  })
)

it.effect("patience outlasts an election, an unreachable leader and a leader that is not ready", () =>
  Effect.gen(function* () {
    const { patiently, world } = start()
    const asking = yield* Effect.forkChild(patiently())
    yield* TestClock.adjust("1 second")
    world.leader = "b"
    yield* TestClock.adjust("1 second")
    world.answer = { _tag: "Failure", failure: "notReady" }
    yield* TestClock.adjust("1 second")
    world.answer = { _tag: "Success", success: "b" }
    yield* TestClock.adjust("1 second")
    assert.strictEqual(yield* Fiber.join(asking), "b")
  })
)

it.effect("patience ends, and does not cover a refusal", () =>
  Effect.gen(function* () {
    const { patiently, world } = start()
    const asking = yield* Effect.forkChild(Effect.flip(patiently()))
    yield* TestClock.adjust("6 seconds")
    assert.include(String(yield* Fiber.join(asking)), "NoLeader")

    Object.assign(world, { leader: "b", answer: { _tag: "Failure", failure: "refused" } })
    assert.deepStrictEqual([yield* Effect.flip(patiently()), world.tries], ["refused", 1])
  })
)
