import { Election, LeaseElection, LeaseStore } from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"
import { Context, Duration, Effect, Layer } from "effect"
import { TestClock } from "effect/testing"

import { standAside } from "../../../src/shards/run/standAside.ts"
import { finish } from "../../support/shardProcesses.ts"

const ttl = Duration.seconds(4)

const start = Effect.fnUntraced(function* (self: string, poll = 200) {
  const election = Context.get(yield* Layer.build(LeaseElection.layer({ self, ttl, poll })), Election)
  yield* TestClock.adjust("1 second")
  return { ...election, beginToStop: Effect.provideService(standAside, Election, election) }
})

describe("a process that is stopping", () => {
  it.effect("leaves a free lease to another, though it finds it first", () =>
    Effect.gen(function* () {
      const a = yield* start("a")
      const b = yield* start("b", 10)
      const c = yield* start("c")
      yield* b.beginToStop
      yield* finish(Effect.andThen(a.resign, Effect.sleep("2 seconds")))
      assert.isTrue(yield* c.isLeader)
    }).pipe(Effect.provide(LeaseStore.layerMemory))
  )

  it.effect("keeps the lead that it has, and leads when no other does", () =>
    Effect.gen(function* () {
      const a = yield* start("a")
      const b = yield* start("b")
      yield* Effect.andThen(a.beginToStop, b.beginToStop)
      yield* finish(Effect.sleep("5 seconds"))
      assert.isTrue(yield* a.isLeader)
      yield* finish(Effect.andThen(a.resign, Effect.sleep("2 seconds")))
      assert.isTrue(yield* b.isLeader)
    }).pipe(Effect.provide(LeaseStore.layerMemory))
  )
})
