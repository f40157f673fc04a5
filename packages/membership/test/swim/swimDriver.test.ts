import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"

import { makeSwimMemoryNetwork } from "../../src/testing/index.ts"
import { isolated } from "../support/isolated.ts"
import { jumpingClock } from "../support/jumpingClock.ts"
import { metric } from "../support/metric.ts"
import { startSwimMember } from "../support/swimCluster.ts"

const turns = metric("swim_loop_iterations_total")

it.effect("a process that stalls again and again still counts the turns of its loop", () =>
  Effect.gen(function* () {
    const network = yield* makeSwimMemoryNetwork
    const { clock, jump } = yield* jumpingClock
    yield* startSwimMember(network.layer("memory://a"), { self: "a" }).pipe(Effect.provideService(Clock.Clock, clock))
    for (const _ of [1, 2, 3]) {
      const before = yield* turns
      for (let stall = 0; stall < 10; stall++) {
        jump(400)
        yield* TestClock.adjust("100 millis")
      }
      assert.isAbove(yield* turns, before)
    }
  }).pipe(isolated)
)

it.effect("a node that probes seldom still counts a step of its loop every 4 s", () =>
  Effect.gen(function* () {
    const network = yield* makeSwimMemoryNetwork
    yield* startSwimMember(network.layer("memory://a"), { self: "a", profile: "wan" })
    for (let look = 0; look < 10; look++) {
      const before = yield* turns
      yield* TestClock.adjust("4 seconds")
      assert.isAbove(yield* turns, before)
    }
  }).pipe(isolated)
)
