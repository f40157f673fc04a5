import { Election, LeaderLease, LeaderNote } from "@coterie/election"
import { PeerCalls } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Layer } from "effect"
import { TestClock } from "effect/testing"

import { openLeases } from "../../../src/features/scheduledJobs/leases.ts"
import { Health } from "../../../src/Health.ts"

const lease = { term: 1, token: 1, check: Effect.void, remaining: Effect.succeed(Duration.infinity) }

/** One agent, which always leads, and takes 100 ms for each request. */
const agent = Layer.mergeAll(
  Layer.effect(
    LeaderNote,
    LeaderNote.useSync((note) => ({ ...note, named: () => Effect.succeed(note) }))
  ).pipe(Layer.provide(LeaderNote.layerMemory)),
  Layer.succeed(Health, { drainState: Effect.succeed({ _tag: "Serving" }) }),
  Layer.succeed(PeerCalls, { answer: () => Effect.void }),
  Layer.succeed(Election, {
    self: "a",
    termsFence: true,
    isLeader: Effect.succeed(true),
    leadership: Effect.delay(Effect.succeed({ leader: "a", term: 1 }), 100),
    whileLeader: (work) => Effect.scoped(Effect.provideService(work, LeaderLease, lease))
  })
)

const test = (name, body) =>
  it.effect(name, () => Effect.provide(Effect.flatMap(openLeases(Duration.seconds(15)), Effect.fn(body)), agent))

const finish = (call) =>
  Effect.flatMap(Effect.forkChild(call), (fiber) => Effect.andThen(TestClock.adjust(1000), Fiber.join(fiber)))

const claim = (holder) => ({ from: undefined, holder, ttlMillis: 15_000, epochMin: 1 })

describe("a drain waits", () => {
  test("for a claim that is under way, because its job starts if it wins", function* ({ held, store }) {
    yield* Effect.forkChild(store.takeOver("report", claim("a#1")))
    yield* TestClock.adjust(150)
    assert.deepStrictEqual(yield* held, ["report"])
  })

  test("for a run, also after another tick has lost its claim or has repeated a release", function* ({ held, store }) {
    yield* finish(store.takeOver("report", claim("a#2")))
    yield* finish(store.takeOver("report", claim("a#3")))
    yield* finish(store.release("report", { holder: "a#1", epoch: 1 }))
    assert.deepStrictEqual(yield* held, ["report"])
    yield* finish(store.release("report", { holder: "a#2", epoch: 1 }))
    assert.deepStrictEqual(yield* held, [])
  })
})
