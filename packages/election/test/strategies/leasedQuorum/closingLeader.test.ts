import { assert, it } from "@effect/vitest"
import { Duration, Effect, Layer } from "effect"

import { HeartbeatLeaseTransport, LeasedQuorumElection, LeaseTransport, PromiseStore } from "../../../src/index.ts"
import { ElectionWorld } from "../../../src/testing/index.ts"
import { heartbeatElectionWorld } from "../../support/heartbeatElectionWorld.ts"

/** Goes on delivering for a while after its election has begun to close, as if other fibers had run first. */
const detachingLate = Layer.effect(
  LeaseTransport,
  LeaseTransport.useSync((transport) => ({
    ...transport,
    attach: (handlers) =>
      Effect.andThen(
        transport.attach(handlers),
        Effect.addFinalizer(() => Effect.repeat(Effect.yieldNow, { times: 100 }))
      )
  }))
)

const layer = () =>
  LeasedQuorumElection.layer().pipe(
    Layer.provide(detachingLate),
    Layer.provide([HeartbeatLeaseTransport.layer, PromiseStore.layerMemory])
  )

const pass = (seconds) =>
  ElectionWorld.use((world) => Effect.repeat(world.advance(Duration.millis(100)), { times: 10 * seconds - 1 }))

const leadingAtFirst = Effect.gen(function* () {
  const world = yield* ElectionWorld
  const [a, b] = yield* Effect.forEach(world.members, (id) => world.start(id))
  yield* pass(10)
  assert.isTrue(yield* a.isLeader)
  return { world, b }
})

it.effect("a leader that stops elects no successor that would lose the lead without its vote", () =>
  Effect.gen(function* () {
    const { b, world } = yield* leadingAtFirst
    yield* world.crash("c")
    yield* pass(10)
    yield* world.stop("a", "closed")
    for (let second = 0; second < 5; second++) {
      yield* pass(1)
      assert.isFalse(yield* b.isLeader)
    }
  }).pipe(Effect.provide(heartbeatElectionWorld(layer)))
)

it.effect("the other voters elect its successor at once", () =>
  Effect.gen(function* () {
    const { b, world } = yield* leadingAtFirst
    yield* world.stop("a", "closed")
    yield* pass(0.2)
    assert.isTrue(yield* b.isLeader)
  }).pipe(Effect.provide(heartbeatElectionWorld(layer)))
)
