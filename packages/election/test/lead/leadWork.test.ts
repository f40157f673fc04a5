import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Latch, Logger, Stream } from "effect"

import { Election, LeaderLease, LeadershipLost, LeaseStore } from "../../src/index.ts"
import { makeLeadWork } from "../../src/lead/leadWork.ts"

/** Process a has lost its leadership, and its work never ends. Then it is elected again. */
const stuck = Effect.gen(function* () {
  const { guardStore, run } = makeLeadWork(() => new Promise(() => {}))
  const isAside = Latch.makeUnsafe()
  const hasResigned = Latch.makeUnsafe()
  const lost = Effect.fail(new LeadershipLost({ node: "a", term: 1, leader: undefined }))
  const election = {
    self: "a",
    changes: Stream.make({ leader: "a", term: 2 }),
    whileLeader: (work) =>
      Effect.raceFirst(Effect.provideService(work, LeaderLease, { term: 1, check: Effect.void }), lost),
    standAside: () => isAside.open,
    resign: hasResigned.open
  }
  const giveUp = Latch.makeUnsafe()
  const running = yield* run({ handOver: Duration.millis(1), giveUp: giveUp.await }).pipe(
    Effect.provideService(Election, election),
    Effect.provide(Logger.layer([])),
    Effect.forkDetach
  )
  yield* Effect.addFinalizer(() => Effect.andThen(giveUp.open, Fiber.interrupt(running)))
  yield* isAside.await
  return { guardStore, hasResigned }
})

it.live("a peer whose earlier work never ends resigns, and does not wait for the election's cooldown", () =>
  Effect.gen(function* () {
    const { hasResigned } = yield* stuck
    assert.isTrue(yield* Effect.isSuccess(Effect.timeout(hasResigned.await, "30 seconds")))
  })
)

it.live("such a process releases a lease that a late takeover has left in its name", () =>
  Effect.gen(function* () {
    const { guardStore } = yield* stuck
    const store = yield* LeaseStore
    const claim = { from: undefined, holder: "a", ttlMillis: 4000, epochMin: 1 }
    yield* store.takeOver("app", claim)
    assert.isUndefined(yield* guardStore(store).takeOver("app", { ...claim, from: yield* store.read("app") }))
    assert.isUndefined((yield* store.read("app")).holder)
  }).pipe(Effect.provide(LeaseStore.layerMemory))
)
