/** The stored number of shards, on the test clock. */
import { LeaseElection, LeaseStore } from "@coterie/election"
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
