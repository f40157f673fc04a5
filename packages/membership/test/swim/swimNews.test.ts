import { assert, it } from "@effect/vitest"
import { Clock, Effect, Logger } from "effect"
import { TestClock } from "effect/testing"

import { makeSwimMemoryNetwork } from "../../src/testing/index.ts"
import { isolated } from "../support/isolated.ts"
import { jumpingClock } from "../support/jumpingClock.ts"
import { startSwimMember } from "../support/swimCluster.ts"

it.effect("logs for how many whole ms this process stood still", () => {
  const logged: Array<unknown> = []
  const logger = Logger.make(({ message }) => void logged.push(message))
  return isolated(
    Effect.gen(function* () {
      const network = yield* makeSwimMemoryNetwork
      const { clock, jump } = yield* jumpingClock
      yield* startSwimMember(network.layer("memory://a"), { self: "a", seeds: [] }).pipe(
        Effect.provideService(Clock.Clock, clock),
        Effect.provide(Logger.layer([logger]))
      )
      yield* TestClock.adjust("3 seconds")
      jump(8000.25)
      yield* TestClock.adjust("3 seconds")
      assert.match(JSON.stringify(logged), /"this process stood still",\{"millis":\d+\}/)
    })
  )
})
