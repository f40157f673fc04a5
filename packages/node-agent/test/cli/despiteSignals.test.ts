import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber } from "effect"
import { TestConsole } from "effect/testing"

import { despiteSignals } from "../../src/cli/despiteSignals.ts"
import { listenForSignals } from "../../src/cli/process/listenForSignals.ts"
import { StopSignal } from "../../src/cli/StopSignal.ts"
import { HandOverFailed } from "../../src/engines/HandOver.ts"

const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const

describe("a handover", () => {
  for (const signal of signals)
    it.effect(`ends and says its outcome before ${signal} stops the command, even if it comes twice`, () =>
      Effect.gen(function* () {
        const before = new Set(signals.flatMap((name) => process.listeners(name)))
        const added = (name) => process.listeners(name).filter((listener) => !before.has(listener))
        yield* Effect.addFinalizer(() =>
          Effect.sync(() => {
            for (const name of signals) for (const listener of added(name)) process.off(name, listener)
          })
        )
        const stop = listenForSignals(() => command.interruptUnsafe())
        const send = Effect.sync(() => added(signal)[0](signal))
        const failure = new HandOverFailed({ kind: "unknown", detail: "run CLIENT UNPAUSE" })
        const handover = Effect.andThen(Effect.all([send, Effect.yieldNow, send]), failure)
        const command = yield* despiteSignals("group main", handover, String).pipe(
          Effect.ignore,
          Effect.andThen(Effect.never),
          Effect.provideService(StopSignal, stop),
          Effect.forkChild
        )

        assert.isTrue(Exit.isFailure(yield* Fiber.await(command)))
        assert.include(yield* TestConsole.errorLines, "coterie: run CLIENT UNPAUSE")
        assert.isEmpty(added("SIGHUP"))
      })
    )
})
