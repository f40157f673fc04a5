import { assert, describe, it } from "@effect/vitest"
import { Console, Duration, Effect } from "effect"
import { TestClock, TestConsole } from "effect/testing"

import { Json } from "../../../src/cli/options.ts"
import { note } from "../../../src/cli/print/output.ts"
import { printAgain } from "../../../src/cli/print/printAgain.ts"

describe("printAgain", () => {
  it.effect("--watch with --json keeps remarks and failures out of the data", () =>
    Effect.gen(function* () {
      const show = Effect.all([note("a remark"), Console.log("{}"), Effect.fail("found 1 problem")])
      yield* Effect.forkChild(Effect.provideService(printAgain(show, Duration.seconds(2)), Json, true))
      yield* TestClock.adjust("1 second")
      assert.deepStrictEqual(yield* TestConsole.logLines, ["{}"])
      assert.deepStrictEqual(yield* TestConsole.errorLines, ["a remark", "coterie: found 1 problem"])
    })
  )
})
