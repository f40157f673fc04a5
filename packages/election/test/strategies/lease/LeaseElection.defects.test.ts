import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"

import { LeaseElection, LeaseStore } from "../../../src/index.ts"

describe("the election logs an error and continues when its store", () => {
  for (const [name, method, call, fault] of [
    ["interrupts a read", "read", 1, Effect.interrupt],
    ["interrupts a takeover", "takeOver", 1, Effect.interrupt],
    ["throws in waitMillis", "waitMillis", 3, Effect.die("no pool")]
  ])
    it.effect(name, () =>
      Effect.gen(function* () {
        const memory = yield* LeaseStore
        const healthy = { waitMillis: () => Effect.succeed(0), ...memory }
        let calls = 0
        const store = {
          ...healthy,
          [method]: (...given) => (++calls === call ? fault : healthy[method](...given))
        }
        const levels = []
        yield* LeaseElection.layer({ self: "a", name: method }).pipe(
          Layer.provide([
            Layer.succeed(LeaseStore, store),
            Logger.layer([Logger.make(({ logLevel }) => levels.push(logLevel))])
          ]),
          Layer.build
        )
        yield* Effect.repeat(TestClock.adjust("1 second"), { times: 60 })
        assert.isAbove((yield* memory.read(method)).seq, 5)
        assert.include(levels, "Error")
      }).pipe(Effect.provide(LeaseStore.layerMemory))
    )
})
