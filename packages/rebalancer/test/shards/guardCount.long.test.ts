/** The stored number of shards, on the test clock. */
import { LeaseElection, LeaseStore, LeaseStoreError, Unauthorized, Unavailable } from "@coterie/election"
import { HeartbeatMembership } from "@coterie/membership"
import { makeMemoryNetwork } from "@coterie/membership/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Layer, Logger, Scope } from "effect"
import { TestClock } from "effect/testing"

import { BareShards } from "../support/BareShards.ts"

const pass = (seconds) => Effect.repeat(TestClock.adjust(250), { times: 4 * seconds - 1 })

it.effect("a process that started before any number was stored does not take over with another", () =>
  Effect.gen(function* () {
    const network = yield* makeMemoryNetwork
    const peers = ["a", "b"].map((id) => ({ id, address: id }))
    const ran = new Set<string>()
    const start = Effect.fnUntraced(function* (self: string, shards: number) {
      const scope = yield* Scope.make()
      const layer = BareShards.layer({ name: "rooms", shards, run: () => Effect.sync(() => ran.add(self)) }).pipe(
        Layer.provide(LeaseElection.layer({ self, ttl: "4 seconds" })),
        Layer.provide(HeartbeatMembership.layer({ cluster: "test", self, peers })),
        Layer.provide(network.layer(self)),
        Layer.fresh
      )
      yield* Scope.provide(Layer.build(layer), scope)
      return Effect.flatMap(Effect.forkChild(Scope.close(scope, Exit.void)), (stopping) =>
        Effect.andThen(pass(60), Fiber.join(stopping))
      )
    })
    const stopA = yield* start("a", 4)
    const stopB = yield* start("b", 8)
    yield* pass(30)
    const [first] = ran
    yield* first === "a" ? stopA : stopB
    const afterStop = [...ran]
    yield* first === "a" ? stopB : stopA
    assert.deepStrictEqual(afterStop, [first])
  }).pipe(Effect.provide([LeaseStore.layerMemory, Logger.layer([])]))
)

/** One process for 30 s, whose reads of the record fail while `failure` gives a reason. Returns whether a shard ran. */
const runAlone = Effect.fnUntraced(function* (
  shards: number,
  failure: (seconds: number) => LeaseStoreError["reason"] | undefined
) {
  const store = yield* LeaseStore
  let seconds = 0
  let hasRun = false
  const read: typeof store.read = (name) =>
    Effect.suspend(() => {
      const reason = name === "rooms.shards.rooms" ? failure(seconds) : undefined
      return reason ? Effect.fail(new LeaseStoreError({ store: "test", operation: "read", reason })) : store.read(name)
    })
  const layer = BareShards.layer({ name: "rooms", shards, run: () => Effect.sync(() => (hasRun = true)) }).pipe(
    Layer.provide(LeaseElection.layer({ self: "a", name: "rooms", ttl: "4 seconds" })),
    Layer.provide(HeartbeatMembership.layer({ cluster: "test", self: "a", peers: [] })),
    Layer.provide([(yield* makeMemoryNetwork).layer("a"), Layer.succeed(LeaseStore, { ...store, read })]),
    Layer.fresh
  )
  const running = yield* Effect.forkChild(Layer.launch(layer))
  for (; seconds < 30; seconds++) yield* pass(1)
  yield* Effect.all([Fiber.interrupt(running), pass(30)], { concurrency: 2 })
  return hasRun
})

const downUntil = (end) => (seconds) => (seconds < end ? new Unavailable({ detail: "down" }) : undefined)
const forbidden = () => new Unauthorized({ detail: "forbidden" })

it.effect("a kind runs only once the store has confirmed its number, however late", () =>
  Effect.gen(function* () {
    assert.isFalse(yield* runAlone(4, downUntil(Infinity)))
    assert.isTrue(yield* runAlone(4, downUntil(5)))
    assert.isFalse(yield* runAlone(8, downUntil(5)))
  }).pipe(Effect.provide([LeaseStore.layerMemory, Logger.layer([])]))
)

it.effect("a kind with the lease's name keeps its number where only that lease may be read", () =>
  Effect.gen(function* () {
    assert.isTrue(yield* runAlone(4, forbidden))
    assert.isFalse(yield* runAlone(8, forbidden))
    assert.isTrue(yield* runAlone(4, forbidden))
  }).pipe(Effect.provide([LeaseStore.layerMemory, Logger.layer([])]))
)
