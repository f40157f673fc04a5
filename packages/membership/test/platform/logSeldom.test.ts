import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { TestClock } from "effect/testing"

import { logSeldom } from "../../src/platform/logSeldom.ts"

const fail = (fault: string) => Effect.logWarning(fault).pipe(logSeldom(fault))

it.effect("each fault is logged at once, and then every five minutes", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    yield* Effect.gen(function* () {
      for (let minute = 0; minute < 7; minute++) {
        yield* fail("disk")
        if (minute > 2) yield* fail("network")
        yield* TestClock.adjust("1 minute")
      }
    }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])))
    assert.deepStrictEqual(lines, ["disk", "network", "disk"])
  })
)
