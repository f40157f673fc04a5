import { Membership } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Semaphore } from "effect"
import { TestClock } from "effect/testing"

import { EngineHealth } from "../../../../src/engines/EngineHealth.ts"
import { makeFailover } from "../../../../src/engines/valkey/driver/makeFailover.ts"
import { clusterPrimaries } from "../../../../src/features/slots/primaries/clusterPrimaries.ts"
import { Slots } from "../../../../src/features/slots/Slots.ts"
import { PeerNetwork } from "../../../../src/peers/PeerNetwork.ts"
import { recorded } from "../../../engines/valkey/health/recorded.ts"

/** A recorded Cluster with two primaries in zone x. Only a2 can take a primary to zone z. */
const open = Effect.fnUntraced(function* (obstacle?: string) {
  const { survey } = recorded()
  const zones = { a: "x", b: "x", c: "y", a2: "z", b2: "y", c2: "x" }
  const promoted = []
  const moves = Semaphore.makeUnsafe(1)
  const slots = {
    cluster: { shards: Effect.succeed(survey.shards) },
    servers: { freshSurvey: Effect.succeed(survey), recentSurvey: Effect.succeed(survey) },
    marksOf: () => Effect.succeed({ ofShard: () => ({}), ofServer: ({ id }) => ({ zone: zones[id], agents: [] }) }),
    failover: {
      ...makeFailover({ observe: Effect.never }, moves),
      obstacle: Effect.succeed(obstacle),
      promote: (replica, primary) => Effect.sync(() => promoted.push([replica.id, primary.id]))
    }
  }
  const host = {
    settings: () => ({ mode: "advise", cooldown: Duration.zero }),
    retired: Effect.succeed([]),
    record: () => Effect.void
  }
  const primaries = yield* clusterPrimaries(host).pipe(
    Effect.provideService(Slots, slots),
    Effect.provideService(Membership, { self: "n1", members: Effect.succeed([]) }),
    Effect.provideService(PeerNetwork, { calls: { answer: () => Effect.void } }),
    Effect.provideService(EngineHealth, { inspect: () => Effect.succeed([]) })
  )
  return { moves, primaries, promoted }
})

it.effect("a Cluster wants the failover that spreads its primaries, explains it, and promotes that replica", () =>
  Effect.gen(function* () {
    const { primaries, promoted } = yield* open()
    const reading = yield* primaries.fresh
    const [wanted, ...more] = yield* reading.wanted
    assert.isEmpty(more)
    assert.include(wanted, {
      to: "a2:6379",
      veto: undefined,
      command: "coterie leader a:6379 --transfer a2:6379"
    })
    assert.isUndefined(yield* wanted.obstacle)
    const sentences = yield* reading.explain([{ ...wanted, waitsFor: "operators paused the agents" }])
    assert.match(
      sentences.get(wanted.group.name).join("\n"),
      /a2:6379 should take over, because zone x.*paused the agents; by hand/
    )
    yield* wanted.group.failOver(wanted.to, { acceptsUnchecked: false })
    assert.deepStrictEqual(promoted, [["a2", "a"]])
  })
)

it.effect("a wanted failover waits while slots move, and is dropped when its replica is about to stop", () =>
  Effect.gen(function* () {
    const { primaries } = yield* open("slots are moving")
    const [wanted] = yield* (yield* primaries.fresh).wanted
    assert.strictEqual(yield* wanted.obstacle, "slots are moving")
    yield* primaries.passOver("a2:6379")
    assert.notInclude(
      (yield* (yield* primaries.fresh).wanted).map(({ to }) => to),
      "a2:6379"
    )
  })
)

it.effect(
  "a removal's failover is refused during a move of slots, and holds the next move back until it has ended",
  () =>
    Effect.gen(function* () {
      const { moves, primaries } = yield* open()
      const order = []
      const note = (what) => Effect.sync(() => order.push(what))
      const failOverTo = (to) => primaries.exclusively(to, Effect.as(note("failover"), { _tag: "Accepted" }))
      assert.include(yield* Effect.flip(moves.withPermit(failOverTo("a2:6379"))), { detail: "slots are moving" })
      assert.isEmpty(order)

      // In the recording, a2 never takes over, and a is a primary at once.
      yield* Effect.forkChild(failOverTo("a2:6379"), { startImmediately: true })
      yield* TestClock.adjust("1 second")
      const move = yield* Effect.forkChild(moves.withPermit(note("move")))
      yield* TestClock.adjust("5 seconds")
      assert.deepStrictEqual(order, ["failover"])
      yield* TestClock.adjust("5 seconds")
      yield* Fiber.join(move)
      assert.deepStrictEqual(yield* failOverTo("a:6379"), { _tag: "Accepted" })
    })
)
