import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Layer, Scope } from "effect"
import { TestClock } from "effect/testing"

import { LeaseElection, LeaseStore } from "../../../src/index.ts"

it.effect("an election that closes during its claim waits for the response, and releases the lease", () =>
  Effect.gen(function* () {
    const store = yield* LeaseStore
    const takeOver = (...claim) => Effect.tap(store.takeOver(...claim), Effect.sleep("500 millis"))
    const holder = Effect.map(store.read("app"), (lease) => lease?.holder)
    const scope = yield* Scope.make()
    yield* Layer.buildWithScope(LeaseElection.layer({ self: "a", name: "app" }), scope).pipe(
      Effect.provideService(LeaseStore, { ...store, takeOver })
    )
    while ((yield* holder) === undefined) yield* TestClock.adjust("50 millis")
    const closing = yield* Effect.forkChild(Scope.close(scope, Exit.void))
    yield* Effect.repeat(TestClock.adjust("100 millis"), { times: 10 })
    yield* Fiber.join(closing)
    assert.isUndefined(yield* holder)
  }).pipe(Effect.provide(LeaseStore.layerMemory))
)
